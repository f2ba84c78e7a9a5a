import type { Target } from './target.js';

/** Of each member that answers KV.IMPORT EVICTIONS. */
type Member = readonly [runId: string, evicted: number, isEvicting: number];

/**
 * Tells whether `maxmemory` has cost the target keys. An evicting node acknowledges each write, so no reply
 * shows that.
 */
export class Evictions {
  private constructor(
    private readonly target: Target,
    private readonly before: ReadonlyMap<string, number>,
  ) {}

  static async fromNow(target: Target): Promise<Evictions> {
    const members = await membersOf(target);
    return new Evictions(target, new Map(members.map(([runId, evicted]) => [runId, evicted])));
  }

  /** Since the start of each node. */
  static ever(target: Target): Evictions {
    return new Evictions(target, new Map());
  }

  /** A sentence for the user; undefined: no key was evicted, and none is about to be. */
  async news(): Promise<string | undefined> {
    const members = await membersOf(this.target);
    let count = 0;
    for (const [runId, evicted] of members) {
      const before = this.before.get(runId) ?? 0;
      // CONFIG RESETSTAT sets it back.
      count += evicted < before ? evicted : evicted - before;
    }
    if (count > 0) return `the target has evicted ${count} of its keys to stay within maxmemory`;
    const isEvicting = members.some((member) => member[2] === 1);
    return isEvicting ? 'the target is evicting keys to stay within maxmemory' : undefined;
  }

  /** Rejects with the error, and with evictions as its likely cause if there were any. */
  async blame(error: Error): Promise<never> {
    const news = await this.news().catch(() => undefined);
    throw news === undefined ? error : new Error(`${error.message} (${news})`);
  }
}

async function membersOf(target: Target): Promise<readonly Member[]> {
  try {
    return (await target.ask(0, 'KV.IMPORT', 'EVICTIONS')) as readonly Member[];
  } catch (error) {
    // RingKV 0.11 does not tell.
    if ((error as Error).message.includes('wrong number of arguments')) return [];
    throw error;
  }
}

import type { StorageEngine, WriteBatch } from '../../../storage/engine/engine.js';

/** The simulated CPU time that a heavy value costs a node at each stage, in whole ms. */
export interface Costs {
  /** Time to run the command, in ms. */
  readonly run: number;
  /** Time to read a message that carries the value, such as a forwarded command or a proposal, in ms. */
  readonly receive: number;
  /**
   * Time to write a row that holds the value, in ms. It applies both on accepting and on applying a proposal.
   */
  readonly store: number;
}

const OPENING = '<heavy ';
const COSTS = /<heavy (?<run>\d+) (?<receive>\d+) (?<store>\d+)>/;

/**
 * Returns a short value that stands for a huge one. It encodes the CPU time that each node spends handling
 * it.
 */
export function heavyValue({ run, receive, store }: Costs): string {
  return `${OPENING}${run} ${receive} ${store}>`;
}

/** Makes one process spend simulated CPU time on the heavy values that it handles. */
export class HeavyWork {
  constructor(private readonly spend: (ms: number, what: string) => void) {}

  charge(stage: keyof Costs, bytes: Buffer | string): void {
    const ms = costOf(stage, bytes);
    if (ms > 0) this.spend(ms, `to ${stage} a heavy value`);
  }

  charging(engine: StorageEngine): StorageEngine {
    const batch = engine.batch.bind(engine);
    engine.batch = () => this.chargingBatch(batch());
    return engine;
  }

  private chargingBatch(batch: WriteBatch): WriteBatch {
    return {
      put: (key, value) => {
        this.charge('store', value);
        batch.put(key, value);
      },
      del: (key) => batch.del(key),
      get length() {
        return batch.length;
      },
      write: (sync, done) => batch.write(sync, done),
    };
  }
}

function costOf(stage: keyof Costs, bytes: Buffer | string): number {
  return bytes.includes(OPENING) ? Number(COSTS.exec(bytes.toString('latin1'))?.groups?.[stage] ?? 0) : 0;
}

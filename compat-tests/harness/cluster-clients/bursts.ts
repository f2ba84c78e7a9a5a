import { setTimeout as pause } from 'node:timers/promises';
import { SLOTS, slotOf } from '../../../cluster/ring/slot.js';
import { settles } from '../waiting.js';
import type { ClusterClient } from './libraries.js';

const BURST_WRITES = 8;
const WRITERS = 2;
/** A writer rests longer after a slow burst, because nodes without idle time move slots slowly. */
const REST = { leastMs: 20, mostMs: 300, perBusyMs: 3 };
/** The keys lie in so many equal ranges of slots, so each shard of a small cluster has one. */
const RANGES = 16;

/** What became of the writes. */
export interface Verdict {
  /** Acknowledged, but not in the list. */
  readonly lost: string[];
  /** Acknowledged, and applied before an acknowledged write that the program had made earlier. */
  readonly reordered: string[];
  readonly repeated: string[];
  readonly errors: string[];
}

interface List {
  readonly key: string;
  readonly acknowledged: string[];
  /** When the last burst began of which a write was acknowledged. */
  reachedMs: number;
}

/** Pushes rising numbers to lists all over a cluster, in bursts of unawaited writes, until it is stopped. */
export class Bursts {
  private readonly errors = new Set<string>();
  private readonly lists: List[];
  private readonly writers: Promise<void>[];
  private isStopped = false;

  constructor(
    private readonly client: Pick<ClusterClient, 'push'>,
    prefix: string,
  ) {
    this.lists = keysOfAllShards(prefix).map((key) => ({ key, acknowledged: [], reachedMs: 0 }));
    this.writers = Array.from({ length: WRITERS }, (_, writer) =>
      this.write(this.lists.filter((_, i) => i % WRITERS === writer)),
    );
  }

  /** Waits until each list has taken a write that was made after this call. */
  async reachEveryList(): Promise<void> {
    const calledMs = performance.now();
    const behind = (): string[] =>
      this.lists.filter(({ reachedMs }) => reachedMs < calledMs).map(({ key }) => key);
    await settles(
      () => ({ keys: behind(), errors: [...this.errors] }),
      ({ keys }) => keys.length === 0,
    );
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.writers);
  }

  async verdict(read: (key: string) => Promise<string[]>): Promise<Verdict> {
    const verdict: Verdict = { lost: [], reordered: [], repeated: [], errors: [...this.errors] };
    for (const { key, acknowledged } of this.lists) {
      const values = await read(key);
      // If a library sends a write again, the last one counts, as it would for a `SET`.
      const places = new Map(values.map((value, place) => [value, place]));
      const around = (place: number): string =>
        `${key}: ${values.slice(Math.max(0, place - BURST_WRITES), place + BURST_WRITES).join(' ')}`;
      const repeated = values.findIndex((value, place) => places.get(value) !== place);
      if (repeated >= 0) verdict.repeated.push(around(repeated));
      let previous = -1;
      for (const value of acknowledged) {
        const place = places.get(value);
        if (place === undefined) verdict.lost.push(`${key}: ${value}`);
        else if (place < previous) verdict.reordered.push(around(place));
        previous = place ?? previous;
      }
    }
    return verdict;
  }

  private async write(lists: readonly List[]): Promise<void> {
    for (let burst = 0; !this.isStopped; burst++) {
      const list = lists[burst % lists.length];
      const beganMs = performance.now();
      const values = Array.from({ length: BURST_WRITES }, (_, i) => String(burst * BURST_WRITES + i));
      const replies = await Promise.allSettled(this.client.push(list.key, values));
      for (const [i, reply] of replies.entries()) {
        if (reply.status === 'fulfilled') list.acknowledged.push(values[i]);
        else this.errors.add(`${reply.reason.constructor.name}: ${reply.reason.message}`);
      }
      if (replies.some(({ status }) => status === 'fulfilled')) list.reachedMs = beganMs;
      await pause(Math.min(REST.mostMs, REST.leastMs + REST.perBusyMs * (performance.now() - beganMs)));
    }
  }
}

/** The slots are the same for every prefix, because GLIDE and redis-py learn of a move slot by slot. */
export function keysOfAllShards(prefix: string): string[] {
  return Array.from({ length: RANGES }, (_, range) => `${prefix} {${tagIn(range)}}`);
}

function tagIn(range: number): number {
  for (let tag = 0; ; tag++) if (Math.floor((slotOf(String(tag)) * RANGES) / SLOTS) === range) return tag;
}

import { type Level, SERIAL } from '../../../cluster/ring/index.js';

/** The levels that are told apart: whatever number of replicas clients ask for, there are so few. From `SERIAL` up. */
const COUNTED_LEVELS = ['serial', 'all', 'quorum', 'default', 'one', 'two', 'more'] as const;

/** How often a command was called, by its level and by what came of it. */
export class CallCounts {
  /** A field, since each scrape and each second's sample ask it of every command. */
  all = 0;
  /** Of each level those that went well, and then those that ended in an error. */
  private readonly counts = new Float64Array(2 * COUNTED_LEVELS.length);

  /** On the hot path. */
  add(level: Level, failed: boolean, count = 1): void {
    this.counts[2 * Math.min(level - SERIAL, COUNTED_LEVELS.length - 1) + (failed ? 1 : 0)] += count;
    this.all += count;
  }

  get failed(): number {
    return this.counts.reduce((sum, count, i) => sum + (i % 2) * count, 0);
  }

  /** Of the levels that were asked for. */
  *byLevel(): Generator<[level: string, ok: number, failed: number]> {
    for (const [i, level] of COUNTED_LEVELS.entries()) {
      const [ok, failed] = this.counts.subarray(2 * i);
      if (ok + failed > 0) yield [level, ok, failed];
    }
  }

  reset(): void {
    this.counts.fill(0);
    this.all = 0;
  }
}

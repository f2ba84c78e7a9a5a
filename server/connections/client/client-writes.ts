import type { Level } from '../../../cluster/ring/index.js';

/**
 * What WAITAOF has to know of a connection's writes. They are kept until a WAITAOF has reported on them and
 * another write follows.
 */
export class ClientWrites {
  /** The fewest copies that any synced write has. A register's voters sync before they answer. */
  synced = Number.POSITIVE_INFINITY;
  /** The fewest copies that any other write has. They may be unsynced. */
  logged = Number.POSITIVE_INFINITY;
  /** When the first of those began, by `preciseNow`. */
  sinceMs = 0;
  /** The epoch of the ring at the first write. */
  epoch = 0;
  /** Rises with each first write. */
  period = 0;
  private lastLevel: Level | null = null;
  private isReported = true;

  /** Whether another write at this level would change nothing here. */
  knows(level: Level): boolean {
    return level === this.lastLevel;
  }

  add(level: Level, copies: number, isSynced: boolean, startedAt: number, epoch: number): void {
    if (this.isReported) {
      this.synced = this.logged = Number.POSITIVE_INFINITY;
      this.epoch = epoch;
      this.period++;
    }
    this.isReported = false;
    this.lastLevel = level;
    if (isSynced) {
      this.synced = Math.min(this.synced, copies);
      return;
    }
    if (this.logged === Number.POSITIVE_INFINITY) this.sinceMs = startedAt;
    this.logged = Math.min(this.logged, copies);
  }

  /** Every member has synced the writes of that period. */
  confirmed(period: number): void {
    if (period !== this.period) return;
    this.synced = Math.min(this.synced, this.logged);
    this.logged = Number.POSITIVE_INFINITY;
  }

  reported(): void {
    this.isReported = true;
    this.lastLevel = null;
  }
}

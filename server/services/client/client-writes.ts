import type { Level } from '../../../cluster/ring/index.js';

/**
 * Summarizes a connection's writes for WAITAOF. The summary starts afresh with the first write after a
 * WAITAOF has reported on it.
 */
export class ClientWrites {
  /**
   * The smallest number of copies among the writes known to be synced, or infinity if there are none. Writes
   * through a cluster's register count here, because voters sync before they answer.
   */
  synced = Number.POSITIVE_INFINITY;
  /** The smallest number of copies among the writes that may be unsynced, or infinity if there are none. */
  logged = Number.POSITIVE_INFINITY;
  /** When the first write that may be unsynced began, in ms of `preciseNow`. */
  sinceMs = 0;
  /** The ring's epoch at the first write of the summary. */
  epoch = 0;
  /**
   * Numbers the summaries: it rises each time that one starts afresh. It is 0 before the connection's first
   * write.
   */
  period = 0;
  private lastLevel: Level | null = null;
  private isReported = true;

  /** Whether the last write since the last WAITAOF had this level, so that another need not be recorded. */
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

  /**
   * Records that every member has synced the writes of summary number `period`. Does nothing if a newer
   * summary has begun.
   */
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

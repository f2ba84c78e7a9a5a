import type { Level } from '../../cluster/ring/index.js';

/** What WAITAOF has to know of a connection's writes. They are kept until a WAITAOF has reported on them and another write follows. */
export class ClientWrites {
  /** The fewest copies that any write through a register has. Voters sync before they answer. */
  synced = Number.POSITIVE_INFINITY;
  /** The fewest copies that any other write has. They may be unsynced. */
  logged = Number.POSITIVE_INFINITY;
  /** When the first of those began, by `preciseNow`. */
  sinceMs = 0;
  /** The epoch of the ring at that time. */
  epoch = 0;
  private lastLevel: Level | null = null;
  private isReported = false;

  /** Whether another write at this level would change nothing here. */
  knows(level: Level): boolean {
    return level === this.lastLevel;
  }

  add(level: Level, copies: number, isSynced: boolean, startedAt: number, epoch: number): void {
    if (this.isReported) this.synced = this.logged = Number.POSITIVE_INFINITY;
    this.isReported = false;
    this.lastLevel = level;
    if (isSynced) {
      this.synced = Math.min(this.synced, copies);
      return;
    }
    if (this.logged === Number.POSITIVE_INFINITY) {
      this.sinceMs = startedAt;
      this.epoch = epoch;
    }
    this.logged = Math.min(this.logged, copies);
  }

  reported(): void {
    this.isReported = true;
    this.lastLevel = null;
  }
}

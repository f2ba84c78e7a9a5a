/** An append that takes longer has stalled. */
const STALL_MS = 2;
/** Stalls may take this share of the time, and so long at once. */
const STALL_SHARE = 0.1;
const BURST_MS = 25;
/** Beyond that the disk counts as busy for so long. */
const BUSY_MS = 1000;

/**
 * Tells whether the event loop can afford to wait for appends. One stall says little: the process may only have lost its core for a time slice,
 * as it does several times a second on a machine that has work.
 */
export class AppendStalls {
  private stalledMs = 0;
  private lastStall = Number.NEGATIVE_INFINITY;
  private busyUntil = Number.NEGATIVE_INFINITY;

  isBusy(now: number): boolean {
    return now < this.busyUntil;
  }

  appended(began: number, ended: number): void {
    if (ended - began <= STALL_MS) return;
    this.stalledMs = Math.max(0, this.stalledMs - (began - this.lastStall) * STALL_SHARE) + ended - began;
    this.lastStall = ended;
    if (this.stalledMs > BURST_MS) this.busyUntil = ended + BUSY_MS;
  }
}

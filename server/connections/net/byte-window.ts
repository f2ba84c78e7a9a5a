/**
 * A command that takes longer than this many ms has waited in a queue. The window also changes at most this
 * often.
 */
const TARGET_MS = 250;
const MIN_BYTES = 1024 * 1024;
const GROWTH = 1.25;

/**
 * Limits the bytes of commands in progress when commands are slow, as a TCP congestion window does. Deep
 * pipelines then wait in their sockets, and not in front of other clients' commands.
 */
export class ByteWindow {
  bytes = Number.POSITIVE_INFINITY;
  /** The number of late commands since the last adjustment, less the number of prompt ones. */
  private lateSurplus = 0;
  private changedMs = 0;

  ended(tookMs: number): void {
    this.lateSurplus += tookMs > TARGET_MS ? 1 : -1;
  }

  tick(elapsedMs: number, bytesUnderWay: number): void {
    if (elapsedMs - this.changedMs < TARGET_MS) return;
    // Shrink the window only if it is well used. With few bytes in progress, it is not the cause of late
    // commands.
    if (this.lateSurplus > 0 && bytesUnderWay >= MIN_BYTES)
      this.bytes = Math.max(MIN_BYTES, Math.min(this.bytes, bytesUnderWay) / 2);
    else if (this.lateSurplus < 0 || bytesUnderWay === 0) this.bytes *= GROWTH;
    this.changedMs = elapsedMs;
    this.lateSurplus = 0;
  }
}

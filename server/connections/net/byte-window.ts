/** Commands that take longer than this have queued somewhere, ms. The window changes at most this often. */
const TARGET_MS = 250;
const MIN_BYTES = 1024 * 1024;
const GROWTH = 1.25;

/**
 * Limits the bytes under way while commands queue, as a congestion window does. Deep pipelines then wait in their
 * sockets, and not in front of other clients' commands.
 */
export class ByteWindow {
  bytes = Number.POSITIVE_INFINITY;
  // Commands that have ended since the last change.
  private prompt = 0;
  private late = 0;
  private changedMs = 0;

  ended(tookMs: number): void {
    if (tookMs > TARGET_MS) this.late++;
    else this.prompt++;
  }

  tick(elapsedMs: number, bytesUnderWay: number): void {
    if (elapsedMs - this.changedMs < TARGET_MS) return;
    // A late command says nothing against a window that is hardly used.
    if (this.late > this.prompt && bytesUnderWay >= MIN_BYTES)
      this.bytes = Math.max(MIN_BYTES, Math.min(this.bytes, bytesUnderWay) / 2);
    else if (this.prompt > this.late || bytesUnderWay === 0) this.bytes *= GROWTH;
    this.changedMs = elapsedMs;
    this.prompt = 0;
    this.late = 0;
  }
}

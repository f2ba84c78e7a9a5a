/**
 * An idle bucket saves up at most this many seconds' worth of tokens, in addition to its `portionSeconds`.
 */
const BURST_SECONDS = 0.1;

/**
 * Limits an average rate per second. While the bucket is open a caller may take more tokens than it holds,
 * and later callers wait until the debt is paid.
 */
export class TokenBucket {
  private tokens = 0;
  private filledMs = 0;
  private isOpen = false;

  constructor(
    private readonly perSecond: () => number,
    /**
     * An empty bucket reopens only when it holds this many seconds' worth of tokens. A few large bursts cost
     * less than many small ones.
     */
    private readonly portionSeconds = 0,
  ) {}

  /** Refills the bucket, and returns whether tokens may be taken. */
  open(elapsedMs: number): boolean {
    const rate = this.perSecond();
    // Some callers pass the time of the last tick, and others the current time. Ignore a step back, so that
    // no interval is credited twice.
    const seconds = Math.max(0, elapsedMs - this.filledMs) / 1000;
    this.filledMs = Math.max(this.filledMs, elapsedMs);
    this.tokens = Math.min(rate * (BURST_SECONDS + this.portionSeconds), this.tokens + rate * seconds);
    if (this.tokens <= 0) this.isOpen = false;
    else if (this.tokens >= rate * this.portionSeconds) this.isOpen = true;
    return this.isOpen;
  }

  take(bytes: number): void {
    this.tokens -= bytes;
  }
}

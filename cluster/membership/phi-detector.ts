/**
 * Number of heartbeat intervals that are kept for each peer. At five heartbeats a second they cover twenty
 * seconds.
 */
const WINDOW = 100;
/** The upper limit of phi, at which a peer's failure counts as certain. */
const CERTAIN = 999;

/**
 * Phi accrual failure detection (Hayashibara, Défago, Yared, Katayama: "The φ Accrual Failure Detector", SRDS
 * 2004), in the form of Akka's `PhiAccrualFailureDetector`. Phi measures how unlikely a peer's current
 * silence is, given how regularly it was heard before. A phi of 8 means that a live peer would be silent this
 * long once in 10^8 times.
 *
 * Each peer has its own detector. Times are in ms, on any clock that the caller chooses.
 */
export class PhiDetector {
  /** A silence up to this long is normal, with a phi far below 1. */
  readonly normalSilenceMs: number;
  /**
   * Added to the mean heartbeat interval, so that a busy disk or a garbage collection raises no suspicion.
   */
  private readonly pauseMs: number;
  /**
   * Lower bound for the standard deviation, so that a very regular peer is not suspected for being slightly
   * late.
   */
  private readonly minDeviationMs: number;
  /**
   * Longer silences are recorded as this many ms, so that one very long pause does not make the next one look
   * normal.
   */
  private readonly longestMs: number;
  private last = 0;
  private sampledAt = 0;
  /** The longest silence since the last sample was taken. */
  private worst = 0;
  private readonly window = new Uint16Array(WINDOW);
  private samples = 0;
  private sum = 0;
  private sumOfSquares = 0;

  constructor(
    /** Interval at which an idle peer sends heartbeats, in ms. */
    private readonly expectedMs: number,
  ) {
    this.pauseMs = Math.max(250, 1.25 * expectedMs);
    this.minDeviationMs = Math.max(100, expectedMs / 2);
    this.longestMs = Math.min(5 * expectedMs, 0xffff);
    this.normalSilenceMs = expectedMs + this.pauseMs;
  }

  /** Returns the time since the peer was last heard. */
  silence(now: number): number {
    return now - this.last;
  }

  /**
   * Counts the peer's silence from `now`, because it has just connected. Its past heartbeat intervals are
   * kept.
   */
  greet(now: number): void {
    this.last = now;
    this.sampledAt = now;
    this.worst = 0;
  }

  /**
   * Records a sign of life. At most one sample is taken per heartbeat interval: the longest silence since the
   * previous sample, but at least the interval itself. So the end of heavy traffic does not look like a
   * failure.
   */
  heard(now: number): void {
    const silence = now - this.last;
    this.last = now;
    if (silence > this.worst) this.worst = silence;
    if (now - this.sampledAt < this.expectedMs) return;
    this.sample(Math.min(Math.max(this.worst, this.expectedMs), this.longestMs));
    this.worst = 0;
    this.sampledAt = now;
  }

  /** Returns -log10 of the probability that a live peer would be silent for as long as this peer has been. */
  phi(now: number): number {
    const count = Math.min(this.samples, WINDOW);
    const mean = count === 0 ? this.expectedMs : this.sum / count;
    const variance = count === 0 ? 0 : Math.max(0, this.sumOfSquares / count - mean * mean);
    const deviation = Math.max(Math.sqrt(variance), this.minDeviationMs);
    const y = (this.silence(now) - mean - this.pauseMs) / deviation;
    // The logistic approximation of the normal distribution's tail: 1 / (1 + e^x).
    const x = y * (1.5976 + 0.070566 * y * y);
    const phi = x > 30 ? x / Math.LN10 : Math.log10(1 + Math.exp(x));
    return Math.min(phi, CERTAIN);
  }

  private sample(interval: number): void {
    const rounded = Math.round(interval);
    const at = this.samples % WINDOW;
    const old = this.window[at];
    this.window[at] = rounded;
    this.samples++;
    this.sum += rounded - old;
    this.sumOfSquares += rounded * rounded - old * old;
  }
}

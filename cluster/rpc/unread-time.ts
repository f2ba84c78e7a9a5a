import type { Clock, Vitals } from '../environment.js';

/** Less is ordinary work and no pause, ms: longer than the time between two ticks. */
const WORTH_MS = 100;
/**
 * After a stop a node accepts the clients that connected during it, one in each turn of the event loop. That lasts for
 * so many ticks. A time would pass unused on a loaded machine.
 */
const ACCEPTING_TICKS = 5;

/**
 * How long what is read at this moment may have lain in its socket. The kernel keeps no times, but what was there when the node last looked has been read; a
 * node that stood still (stopped, swapped out, in a long garbage collection) has not looked since.
 */
export class UnreadTime {
  // By `Clock.elapsed`. Infinity: it has yet to look for the first time.
  private lookedAt = Number.POSITIVE_INFINITY;
  private metAllAt = Number.POSITIVE_INFINITY;
  /** `Vitals.stoppedMs` at these two times. */
  private stoppedAtLook = 0;
  private stoppedAtMetAll = 0;
  private acceptingTicks = 0;
  /** The length of the stop whose clients are being accepted. */
  private stopMs = 0;
  /** Of the command that begins just now. */
  private waitedMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly vitals: Pick<Vitals, 'stoppedMs'>,
  ) {}

  /** To be called some times a second. */
  tick(elapsed: number): void {
    const stoppedMs = this.vitals.stoppedMs();
    // After a pause this may come before the sockets: they are read before what is put off.
    this.clock.defer(() => {
      if (this.acceptingTicks > 1 && stoppedMs - this.stoppedAtLook < this.stopMs) this.acceptingTicks--;
      else if (elapsed - this.lookedAt >= WORTH_MS) {
        this.metAllAt = this.lookedAt;
        this.stoppedAtMetAll = this.stoppedAtLook;
        this.acceptingTicks = stoppedMs > this.stoppedAtLook ? ACCEPTING_TICKS : 0;
        this.stopMs = stoppedMs - this.stoppedAtLook;
      } else {
        this.acceptingTicks = 0;
        this.metAllAt = elapsed;
        this.stoppedAtMetAll = stoppedMs;
      }
      this.lookedAt = elapsed;
      this.stoppedAtLook = stoppedMs;
    });
  }

  /** What a peer has sent: ms, at most. */
  ofPeer(elapsed: number): number {
    return worth(elapsed - this.lookedAt);
  }

  /**
   * For how long a client's command may have waited while this process was stopped, ms. The client may have connected
   * during the stop. Time in which the node was busy does not count, because clients wait for a busy Redis too.
   */
  ofClient(elapsed: number): number {
    const unreadMs = worth(elapsed - this.metAllAt);
    if (unreadMs === 0 || this.vitals.stoppedMs() === this.stoppedAtMetAll) return this.waitedMs;
    return Math.max(this.waitedMs, Math.min(unreadMs, this.vitals.stoppedMs() - this.stoppedAtMetAll));
  }

  /** Begins a command that was read earlier, and had waited for this node so long. */
  begin(waitedMs: number, run: () => void): void {
    this.waitedMs = waitedMs;
    try {
      run();
    } finally {
      this.waitedMs = 0;
    }
  }
}

function worth(ms: number): number {
  return ms < WORTH_MS ? 0 : ms;
}

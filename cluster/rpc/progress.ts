import type { Clock, Vitals } from '../environment.js';
import type { PeerId } from './transport.js';

/** A request is given up this long after its deadline even if the cluster makes progress, ms. */
export const MAX_WAIT_MS = 600_000;
/** A main thread that has not ticked for this long was in a long task or waited for a processor, ms. */
const LATE_TICK_MS = 100;
/** A peer counts as busy for this long after it said so, ms. A busy peer says so several times within it. */
const BUSY_MS = 600;

/**
 * Knows when any live member last made progress on a backlog (`membership/progress-reports.ts`).
 *
 * Promise: a request fails for time only when its deadline has passed and no member has made progress for
 * `request-timeout`. This decides only how long requests wait. No safety argument may rest on it.
 */
export class Progress {
  // All times are by `Clock.elapsed`.
  /** The last progress of this node. */
  ownMs = Number.NEGATIVE_INFINITY;
  private peersMs = Number.NEGATIVE_INFINITY;
  private readonly busyMs: number[] = [];
  private tickedMs = Number.POSITIVE_INFINITY;
  private stoppedAtTick = 0;
  /** When this process last resumed from a stop of `request-timeout` or more. */
  private resumedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Pick<Clock, 'elapsed'>,
    private readonly vitals: Pick<Vitals, 'stoppedMs'>,
    /** ms */
    private readonly requestTimeout: () => number,
  ) {}

  /** This node has done a part of some long work that requests may be waiting for. */
  made(): void {
    this.ownMs = this.clock.elapsed();
  }

  /** A peer has reported progress. `isBusy`: its work also delays its answers. */
  heard(peer: PeerId, isBusy: boolean): void {
    this.peersMs = this.clock.elapsed();
    if (isBusy) this.busyMs[peer] = this.peersMs;
  }

  /** Whether the peer has recently done long work, which would delay the answers of any node. */
  isBusy(peer: PeerId, withinMs = BUSY_MS): boolean {
    return this.clock.elapsed() - (this.busyMs[peer] ?? Number.NEGATIVE_INFINITY) < withinMs;
  }

  /** Time since the last progress of any member, ms. */
  get quietMs(): number {
    const now = this.clock.elapsed();
    // After a long task, deadlines may be checked before the next tick.
    if (now - this.tickedMs >= LATE_TICK_MS) this.tick(now);
    return now - Math.max(this.ownMs, this.peersMs);
  }

  /**
   * Deadlines up to this time have expired. It is the present time once the cluster has been quiet for `patienceMs`.
   * Deadlines that passed during a long stop of this process always expire, because their clients may have moved on.
   */
  cutoff(patienceMs = this.requestTimeout()): number {
    const now = this.clock.elapsed();
    return this.quietMs >= patienceMs ? now : Math.max(now - MAX_WAIT_MS, this.resumedMs);
  }

  /** How much longer a request with this deadline waits if no further progress is made, ms. */
  timeLeft(deadline: number): number {
    if (deadline <= this.cutoff()) return 0;
    return Math.max(0, deadline - this.clock.elapsed(), this.requestTimeout() - this.quietMs);
  }

  /** To be called first in each tick of the node. */
  tick(now: number): void {
    const stoppedMs = this.vitals.stoppedMs() - this.stoppedAtTick;
    this.stoppedAtTick += stoppedMs;
    if (stoppedMs >= this.requestTimeout()) this.resumedMs = now;
    if (now - this.tickedMs - stoppedMs >= LATE_TICK_MS) this.ownMs = now;
    this.tickedMs = now;
  }
}

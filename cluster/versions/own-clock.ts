import type { Clock } from '../environment.js';
import type { ClockGuard } from '../membership/index.js';
import type { Topology } from '../ring/index.js';
import type { HybridClock } from './hlc.js';

/**
 * How long a single node distrusts its clock after a jump, in ms. It has no peer to compare with, so it waits
 * in case the clock is corrected.
 */
const ALONE_WAITS_MS = 10_000;

/**
 * If most members have not confirmed the clock this many ms after the start or the clock's last jump, a
 * majority of those present is enough. The wait is long because a few members may share the same wrong time.
 */
const FORSAKEN_WAITS_MS = 3_600_000;

export interface OwnClockOptions {
  readonly clock: Clock;
  readonly hlc: HybridClock;
  readonly guard: ClockGuard;
  readonly maxDriftMs: () => number;
  /** Returns undefined until the cluster has formed. */
  readonly topology: () => Topology | undefined;
  /**
   * Returns the highest flush mark. The hybrid clock must not go back below it, or new writes would count as
   * flushed.
   */
  readonly latestFlush: () => number;
  /** Switches this node to writer names that have never been used. */
  readonly rename: () => void;
}

/**
 * Decides whether this node's wall clock can be trusted for irreversible actions, and resets the hybrid clock
 * after the wall clock was ahead.
 *
 * Peers exclude a node with a wrong clock, but only once they notice. So the clock is trusted only if most
 * members have agreed with it since its last jump. It then stays trusted, even if those members die.
 */
export class OwnClock {
  /** The wall clock minus the monotonic clock, in ms, as of the wall clock's last jump. */
  private offset: number;
  private setAt = Number.NEGATIVE_INFINITY;
  private readonly startedAt: number;
  private wasSetAhead = false;
  private isConfirmed = false;

  constructor(private readonly options: OwnClockOptions) {
    const { clock } = options;
    this.startedAt = clock.elapsed();
    this.offset = clock.now() - this.startedAt;
  }

  get isRight(): boolean {
    const { clock, guard, maxDriftMs } = this.options;
    const elapsed = clock.elapsed();
    const offset = clock.now() - elapsed;
    if (Math.abs(offset - this.offset) > maxDriftMs()) {
      this.wasSetAhead = offset > this.offset;
      this.offset = offset;
      this.setAt = elapsed;
      this.isConfirmed = false;
      guard.ownWasSet();
    }
    this.isConfirmed ||= this.majorityAgrees(elapsed);
    return this.isConfirmed;
  }

  /**
   * Whether the wall clock has jumped ahead and has not been confirmed since, or the hybrid clock is too far
   * ahead of it. The node must not vote then: the others might refuse the proposal until their clocks catch
   * up, and nothing else could be chosen in its slot meanwhile.
   */
  get mayBeAhead(): boolean {
    const { hlc, clock } = this.options;
    // The wall clock may be corrected already while the hybrid clock is still ahead (see `tick`).
    return (!this.isRight && this.wasSetAhead) || hlc.isTooFarAhead(hlc.latest, clock.now());
  }

  private majorityAgrees(elapsed: number): boolean {
    const topology = this.options.topology();
    if (topology === undefined) return false;
    const { guard } = this.options;
    const { peers, members, alive } = topology;
    if (peers.length === 0) return elapsed - this.setAt >= ALONE_WAITS_MS;
    const agreeing = peers.filter((peer) => guard.agrees(members[peer].name));
    if (2 * (1 + agreeing.length) > 1 + peers.length) return true;
    if (elapsed - Math.max(this.setAt, this.startedAt) < FORSAKEN_WAITS_MS) return false;
    // Most members may be gone for good, so a majority of those present is enough.
    const present = peers.filter((peer) => alive[peer] === 1 || guard.disagrees(members[peer].name));
    return 2 * (1 + agreeing.length) > 1 + present.length;
  }

  /**
   * Sets the hybrid clock back once a wall clock that was ahead has been corrected. Otherwise peers would
   * refuse this node's writes until their clocks caught up. This is skipped with one replica per key: no peer
   * refuses writes then, and each write of an affected key would push the clock ahead again.
   */
  tick(nowMs: number): void {
    const { hlc, topology, latestFlush, rename } = this.options;
    if (!hlc.isTooFarAhead(hlc.latest, nowMs) || !this.isRight || topology()!.n === 1) return;
    const floor = latestFlush();
    if (hlc.isTooFarAhead(floor, nowMs)) return;
    hlc.restart(nowMs, floor);
    rename();
  }
}

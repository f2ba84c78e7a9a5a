import type { Clock } from '../environment.js';
import type { ClockGuard } from '../membership/index.js';
import type { Topology } from '../ring/index.js';
import type { HybridClock } from './hlc.js';

/** A node alone has nobody to ask: it waits so long after its clock was set, ms, whether it is set right again. */
const ALONE_WAITS_MS = 10_000;

/** So long most members have to be away before fewer will do, ms: some may have the same wrong time. */
const FORSAKEN_WAITS_MS = 3_600_000;

export interface OwnClockOptions {
  readonly clock: Clock;
  readonly hlc: HybridClock;
  readonly guard: ClockGuard;
  readonly maxDriftMs: () => number;
  /** undefined: the cluster has yet to form. */
  readonly topology: () => Topology | undefined;
  /** The hybrid clock must not go back behind it: what is made there is void. */
  readonly latestFlush: () => number;
  /** All that this node makes from now on is made under names that nobody has ever had. */
  readonly rename: () => void;
}

/**
 * Whether this node's clock may be trusted with what cannot be taken back, and the end of what it did while it was wrong.
 *
 * The others put out whose clock is wrong, but only once they notice. So ours is trusted when most members were found to have the same time since it
 * was last set. It then stays so, whoever dies.
 */
export class OwnClock {
  /** What the clock shows beyond the one that nobody can set, as of when it was last set. */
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
    this.isConfirmed ||= this.isAmongMost(elapsed);
    return this.isConfirmed;
  }

  /**
   * It was set ahead, and nobody has said yet that this is right. What is voted for now may be refused by all others until their clocks are there too,
   * and nothing else could be chosen in its slot meanwhile.
   */
  get mayBeAhead(): boolean {
    const { hlc, clock } = this.options;
    // Set right by now, the hybrid clock has yet to follow: see `tick`.
    return (!this.isRight && this.wasSetAhead) || hlc.isTooFarAhead(hlc.latest, clock.now());
  }

  private isAmongMost(elapsed: number): boolean {
    const topology = this.options.topology();
    if (topology === undefined) return false;
    const { guard } = this.options;
    const { peers, members, alive } = topology;
    if (peers.length === 0) return elapsed - this.setAt >= ALONE_WAITS_MS;
    const agreeing = peers.filter((peer) => guard.agrees(members[peer].name));
    if (2 * (1 + agreeing.length) > 1 + peers.length) return true;
    if (elapsed - Math.max(this.setAt, this.startedAt) < FORSAKEN_WAITS_MS) return false;
    // Most are away for good, perhaps: then those count that are there.
    const present = peers.filter((peer) => alive[peer] === 1 || guard.disagrees(members[peer].name));
    return 2 * (1 + agreeing.length) > 1 + present.length;
  }

  /**
   * What was made while the clock was ahead has taken the hybrid clock along, and others refuse all that comes after it until they are there too.
   * Where one node alone holds a key nobody refuses it, and each write of such a key would take the clock along again.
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

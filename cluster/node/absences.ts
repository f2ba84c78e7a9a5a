import type { Vitals } from '../environment.js';
import type { Topology } from '../ring/index.js';

/** After a pause of this length others may have taken the node for dead, ms. Suspicion takes well longer. */
const ABSENCE_MS = 400;

/**
 * Notices that the main thread was away. Other nodes may have coordinated meanwhile, so this node must verify again
 * that its records are the newest.
 */
export class Absences {
  /** When the node was last seen running, by `Clock.elapsed`. */
  private awakeAt = 0;
  private stoppedAtTick = 0;
  private longTasks = 0;

  constructor(
    private readonly topology: () => Topology,
    private readonly vitals: Pick<Vitals, 'stoppedMs'>,
  ) {}

  /**
   * `Topology.membershipVersion` without the rises for long tasks. Registers go by it: ballots fence them, and
   * verifying the keys of a large step is a long task itself, so it would begin again for ever.
   */
  get leaseVersion(): number {
    return this.topology().membershipVersion - this.longTasks;
  }

  notice(elapsed: number): void {
    const absence = elapsed - this.awakeAt;
    this.awakeAt = Math.max(this.awakeAt, elapsed);
    if (absence < ABSENCE_MS) return;
    this.topology().membershipVersion++;
    if (this.vitals.stoppedMs() === this.stoppedAtTick) this.longTasks++;
  }

  tick(elapsed: number): void {
    this.notice(elapsed);
    this.stoppedAtTick = this.vitals.stoppedMs();
  }
}

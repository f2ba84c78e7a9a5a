import type { LeaderWorld } from './leader-world.js';

/** The least time from the start of a comparison that fails to the start of the next, in ms. */
const AGAIN_MS = 1000;

/**
 * Brings a leader up to date by comparing all the rows of its shard with a majority, once for each tenure.
 * Those replicas have already promised, and have reported their pending proposals. Afterwards the
 * leader's rows contain every chosen write, so it need not ask for single keys.
 */
export class LeaderRowCatchUp {
  /**
   * The tenure under which the peers in `compared` were compared. A new tenure, or a failed commit on this
   * node, voids those comparisons.
   */
  private tenure = 0;
  private failedCommits = 0;
  private readonly compared = new Set<number>();
  private isComparing = false;
  private notBeforeMs = 0;

  constructor(
    private readonly register: number,
    private readonly world: LeaderWorld,
  ) {}

  isDone(tenure: number): boolean {
    return this.counts(tenure) && this.compared.size + 1 >= this.world.topology().majorityOf(this.register);
  }

  /** Returns those of the replicas that have Merkle trees. */
  comparable(replicas: ReadonlySet<number>): ReadonlySet<number> {
    return replicas.difference(new Set(this.world.topology().failedRecounts));
  }

  /**
   * Starts the next comparison if one is due. `promised` holds the replicas that have promised the tenure's
   * ballot and have stayed up since.
   */
  goOn(tenure: number, promised: ReadonlySet<number>): void {
    const { world } = this;
    if (this.isComparing || this.isDone(tenure) || world.elapsedMs() < this.notBeforeMs) return;
    if (!this.counts(tenure)) {
      this.tenure = tenure;
      this.failedCommits = world.store.counters.failedCommits;
      this.compared.clear();
    }
    const { alive, self } = world.topology();
    const peers = [...this.comparable(promised)].filter(
      (one) => one !== self && alive[one] === 1 && !this.compared.has(one),
    );
    if (peers.length === 0) return;
    const peer = peers[Math.floor(world.random.next() * peers.length)];
    this.isComparing = true;
    this.notBeforeMs = world.elapsedMs() + AGAIN_MS;
    world.repairWith(peer, this.register, (failure) => {
      this.isComparing = false;
      // Pause before the next try only if the comparison failed with a peer that is still up. If that peer is
      // gone, another one can be tried at once.
      if (failure !== null && promised.has(peer) && world.topology().alive[peer] === 1) return;
      // Go on without a pause: searches wait for the catch-up, and a ring change may repeat it in each phase
      // and with several peers.
      this.notBeforeMs = 0;
      // A peer that went down meanwhile may have answered from an empty disk.
      if (failure === null && promised.has(peer)) this.compared.add(peer);
    });
  }

  private counts(tenure: number): boolean {
    return tenure === this.tenure && this.failedCommits === this.world.store.counters.failedCommits;
  }
}

import { ONLY_GROUP } from '../../ring/index.js';
import type { LeaderWorld } from './leader-world.js';

/** A comparison begins so long after the one before at the earliest, ms. */
const AGAIN_MS = 1000;

/**
 * A leader of the only group compares all its rows with those of a majority, once for each lease. These replicas have promised before, and have told
 * their pending proposals. So whatever was chosen is in the leader's rows afterwards, and no key has to be asked for.
 */
export class CatchUp {
  /** What was compared counts for this lease, as long as this node's disk has refused nothing since. */
  private lease = 0;
  private failedCommits = 0;
  private readonly compared = new Set<number>();
  private isComparing = false;
  private notBeforeMs = 0;

  constructor(private readonly world: LeaderWorld) {}

  isDone(lease: number): boolean {
    return this.counts(lease) && this.compared.size + 1 >= this.world.topology().majorityOf(ONLY_GROUP);
  }

  /** `promised`: the replicas that have answered under the lease's ballot, and have not been away since. */
  goOn(lease: number, promised: ReadonlySet<number>): void {
    const { world } = this;
    if (this.isComparing || this.isDone(lease) || world.elapsedMs() < this.notBeforeMs) return;
    if (!this.counts(lease)) {
      this.lease = lease;
      this.failedCommits = world.store.counters.failedCommits;
      this.compared.clear();
    }
    const { alive, self } = world.topology();
    const peers = [...promised].filter((one) => one !== self && alive[one] === 1 && !this.compared.has(one));
    if (peers.length === 0) return;
    const peer = peers[Math.floor(world.random.next() * peers.length)];
    this.isComparing = true;
    this.notBeforeMs = world.elapsedMs() + AGAIN_MS;
    world.repairWith(peer, (failure) => {
      this.isComparing = false;
      if (failure === null && promised.has(peer)) this.compared.add(peer);
    });
  }

  private counts(lease: number): boolean {
    return lease === this.lease && this.failedCommits === this.world.store.counters.failedCommits;
  }
}

import type { Topology } from '../../ring/index.js';
import { Resending } from '../paxos.js';
import type { LeaderWorld } from './leader-world.js';

/** The other replicas of the slot that can be asked. */
export function otherReplicas(topology: Topology, slot: number): number[] {
  const { alive, self } = topology;
  return [...topology.replicas(slot)].filter((replica) => replica !== self && alive[replica] === 1);
}

/**
 * What was asked or proposed longer ago is void, ms: answers to it count no more. So after a little more than that nobody counts on votes
 * that were given by an earlier process (`vote-recovery.ts`).
 */
export const ROUND_LIFE_MS = 10_000;

/** It stands still for so long at most, ms: the largest message takes seven minutes at 10 Mbit/s. */
const MAX_STOOD_MS = 600_000;

/** A node that has not looked for so long was away, ms. */
const AWAY_MS = 2000;

/**
 * How long a question or a proposal has been under way, and to whom it is sent again.
 *
 * A round without answers begins again, but not while something long is travelling to or from a replica whose vote is missing: a proposal of
 * hundreds of megabytes would travel again and again in vain. For the same reason a replica leaves such a decision to the leader for longer.
 *
 * That time stands still while something long is on its way between this node and a replica that has yet to vote: what is given up and begun anew
 * has to travel once more, and takes as long. Votes may then be older than ROUND_LIFE_MS. They count as long as this node was there, and has heard
 * all who gave one: so none of them has come back without its memory.
 */
export class RoundTime {
  private readonly startedMs: number;
  private stoodMs = 0;
  private mayStand = true;
  private lookedMs: number;
  private readonly sending: Resending;

  constructor(
    private readonly world: Pick<LeaderWorld, 'topology' | 'elapsedMs' | 'requestTimeout' | 'isHeldUp'>,
    private readonly slot: number,
    private readonly voted: Pick<ReadonlySet<number>, 'has'>,
    private readonly failed: ReadonlySet<number>,
  ) {
    this.startedMs = world.elapsedMs();
    this.lookedMs = this.startedMs;
    this.sending = new Resending(this.startedMs);
  }

  /** ms, all counted. */
  get lasted(): number {
    return this.world.elapsedMs() - this.startedMs;
  }

  /** Whether a vote counts that comes now. */
  admits(peer: number): boolean {
    if (this.world.topology().alive[peer] === 0) this.countAll();
    return this.lasted - this.stoodMs <= ROUND_LIFE_MS;
  }

  peerDown(peer: number): void {
    if (this.voted.has(peer)) this.countAll();
  }

  /** Some times a second. False: it has taken too long. */
  tick(now: number): boolean {
    const { world, voted } = this;
    const passed = now - this.lookedMs;
    this.lookedMs = now;
    const others = otherReplicas(world.topology(), this.slot);
    if (passed > AWAY_MS && others.some((peer) => voted.has(peer))) this.countAll();
    else if (this.mayStand && others.some((peer) => !voted.has(peer) && world.isHeldUp(peer)))
      this.stoodMs = Math.min(this.stoodMs + Math.min(passed, AWAY_MS), MAX_STOOD_MS);
    return this.lasted - this.stoodMs <= Math.min(world.requestTimeout(), ROUND_LIFE_MS);
  }

  /**
   * To whom it is to be sent again now; they are taken to be. On its way to others it may only take long, and copies of it would take more. Once there,
   * it may keep them busy for `busyMs`.
   */
  again(now: number, busyMs = 0): readonly number[] {
    const { world, voted, failed } = this;
    const peers = otherReplicas(world.topology(), this.slot).filter(
      (peer) => !voted.has(peer) && (failed.has(peer) || (!world.isHeldUp(peer) && this.lasted >= busyMs)),
    );
    return peers.length > 0 && this.sending.isDue(now) ? peers : [];
  }

  /** Somebody who has voted may have come back without its memory: no time stands still any more, or ever did. */
  private countAll(): void {
    this.mayStand = false;
    this.stoodMs = 0;
  }
}

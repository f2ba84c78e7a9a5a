import type { Vote } from '../acceptor/acceptor.js';
import { type Proposal, travelMs } from '../proposal.js';
import type { LeaderWorld } from './leader-world.js';
import { otherReplicas } from './round-time.js';
import type { Round } from './rounds.js';

/** A replica that has not accepted a chosen proposal by then is sent its records, ms; a large proposal has longer. */
const LATE_MS = 300;
/** Chosen proposals of one slot that late replicas may still accept; of the oldest beyond that the records are sent. */
const MAX_LATE = 16;
/** The same while the cluster is busy. Sending the records would double the replicas' work. */
const MAX_LATE_IF_BUSY = 1024;
/** A replica that has missed a round counts as lagging for this long, ms. */
const STRAGGLES_MS = 5000;

interface Told {
  readonly proposal: Proposal;
  /** Replicas that have not accepted it yet. */
  readonly late: Set<number>;
  readonly sinceMs: number;
  /** How long a late replica may be quiet before it is sent the records, ms. */
  patienceMs?: number;
}

/**
 * Tells the other replicas of a slot what has been chosen there. Who has accepted a proposal has all of it and needs only to hear that it was
 * chosen; should it never hear of it, it finds out as after any lost round (`pending-proposals.ts`). Also those are told whose vote is still to come, before
 * the client is: it may look for its key there next.
 *
 * Where some replica is away, fails or is late, the records go to all of them as an ordinary write group, which keeps hints for those that do
 * not confirm it.
 *
 * Nobody waits for the replicas' data rows, because the proposal's own row stays until they are written. They go with the next commit that
 * somebody waits for, or with the next tick, so a swap costs each node one commit.
 */
export class CommitNotifier {
  private readonly rounds = new Map<number, Told>();
  private missedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly slot: number,
    private readonly world: LeaderWorld,
  ) {}

  get busy(): boolean {
    return this.rounds.size > 0;
  }

  /** Whether a replica has recently missed a round, or owes votes for several. */
  get hasStraggler(): boolean {
    return this.rounds.size > 2 || this.world.elapsedMs() - this.missedMs < STRAGGLES_MS;
  }

  /** The round was chosen. False: its records have to go to the other replicas. */
  chosen({ id, proposal, yes, failed }: Round): boolean {
    const { world, slot } = this;
    const told = otherReplicas(world.topology(), slot);
    // Also where its records follow, which may take long: who has accepted it would lead meanwhile, to find out what came of it.
    for (const replica of told) world.sendSettled(replica, proposal);
    if (told.length + 1 < world.topology().sizeOf(slot) || failed.size > 0) {
      world.over(id);
      this.missedMs = world.elapsedMs();
      return false;
    }
    const late = new Set(told.filter((replica) => !yes.has(replica)));
    if (late.size === 0) world.over(id);
    else this.rounds.set(id, { proposal, late, sinceMs: world.elapsedMs() });
    if (this.rounds.size > MAX_LATE) this.trim();
    return true;
  }

  /** A vote that came after the round had been chosen. */
  answered(peer: number, id: number, { vote }: Vote): void {
    const told = this.rounds.get(id);
    if (told === undefined || !told.late.has(peer)) return;
    if (vote !== 'yes') return this.spread(id);
    told.late.delete(peer);
    if (told.late.size === 0) this.end(id);
  }

  peerDown(peer: number): void {
    for (const [id, { late }] of this.rounds) if (late.has(peer)) this.spread(id);
  }

  tick(now: number): void {
    for (const [id, told] of this.rounds) {
      told.patienceMs ??= LATE_MS + travelMs(told.proposal);
      if (now - told.sinceMs >= told.patienceMs && !this.isAwaited(told)) this.spread(id);
    }
  }

  private trim(): void {
    const [[id, oldest]] = this.rounds;
    if (this.rounds.size > MAX_LATE_IF_BUSY || !this.isAwaited(oldest)) this.spread(id);
  }

  /** Whether work explains the late votes. After a long task of this node they may lie unread in its sockets. */
  private isAwaited({ sinceMs }: Told): boolean {
    return sinceMs > this.world.progress.cutoff(LATE_MS);
  }

  /** How long the peer has owed its vote for what was chosen without it, ms. */
  waitsFor(peer: number, now: number): number {
    for (const { late, sinceMs } of this.rounds.values()) if (late.has(peer)) return now - sinceMs;
    return 0;
  }

  /** The slot has other replicas now: who of them has what is not known. */
  replicasChanged(): void {
    for (const id of this.rounds.keys()) this.spread(id);
  }

  private spread(id: number): void {
    const { proposal } = this.rounds.get(id)!;
    this.end(id);
    this.missedMs = this.world.elapsedMs();
    this.world.spread(proposal);
  }

  private end(id: number): void {
    this.rounds.delete(id);
    this.world.over(id);
  }
}

import { freshCopyOfMap, MAX_MESSAGE_COALESCING_MS } from '../../rpc/index.js';
import type { AcceptorVote } from '../acceptor/acceptor.js';
import { type Proposal, type ProposalWithoutRecords, proposalTransferMs } from '../proposal.js';
import type { LeaderWorld } from './leader-world.js';
import { otherLiveReplicas } from './round-time.js';
import type { AcceptRound } from './rounds.js';

/**
 * How long a replica may take to accept a chosen proposal before it is sent the records instead, in ms. It
 * gets more time for a large proposal, and while the cluster is busy.
 */
const LATE_MS = 300;
/**
 * The most chosen proposals of one register that wait for late votes, unless the cluster is busy. Beyond
 * that, the records of the oldest are sent as an ordinary replicated write.
 */
const MAX_LATE = 16;
/**
 * The most chosen proposals of one register that wait for late votes while the cluster is busy. It is higher
 * than `MAX_LATE`, because sending the records would double the replicas' work.
 */
const MAX_LATE_IF_BUSY = 1024;
/** After any replica has missed a round, `hasStraggler` stays true for this long, in ms. */
const STRAGGLES_MS = 5000;

interface Told {
  /** It loses its records when `patienceMs` is set, so that a slow replica does not keep them in memory. */
  proposal: Proposal | ProposalWithoutRecords;
  readonly bytes: number;
  /** The replicas that have not yet accepted the proposal. */
  readonly late: Set<number>;
  readonly sinceMs: number;
  /** How long to wait for late replicas before sending them the records, in ms. */
  patienceMs?: number;
}

/**
 * Tells a register's other replicas which proposals were chosen. A replica that has accepted a proposal needs
 * only this notice; if the notice is lost, it finds out the outcome as after any lost round
 * (`pending-proposals.ts`). Replicas that have yet to vote are notified too, because the client may read from
 * them next. While a shard's rounds follow each other closely, the notice shares a frame with
 * the next proposal, which spares the replicas one of three wake-ups.
 *
 * If a replica is down, fails or is late, the records go to all replicas as an ordinary replicated write,
 * with hints for those that do not confirm it.
 *
 * Nothing waits for the replicas' data rows, because the proposal's row stays until they are written. They go
 * with a later group commit, which many rounds share.
 */
export class CommitNotifier {
  private rounds = new Map<number, Told>();
  private chosenMs = Number.NEGATIVE_INFINITY;
  private missedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly register: number,
    private readonly world: LeaderWorld,
  ) {}

  get busy(): boolean {
    return this.rounds.size > 0;
  }

  /**
   * Whether a replica has recently missed a round, or more than two chosen proposals still wait for late
   * votes.
   */
  get hasStraggler(): boolean {
    return this.rounds.size > 2 || this.world.elapsedMs() - this.missedMs < STRAGGLES_MS;
  }

  /**
   * Announces that the round was chosen. Returns false if a replica is down or has failed, so that the caller
   * must replicate the records.
   */
  chosen({ id, proposal, bytes, yes, failed, time }: AcceptRound): boolean {
    const { world, register } = this;
    const told = otherLiveReplicas(world.topology(), register);
    const isNextNear =
      world.topology().hasSteps && time.startedMs - this.chosenMs < MAX_MESSAGE_COALESCING_MS / 2;
    this.chosenMs = world.elapsedMs();
    // Notify even if the records will follow, since they may take long. Meanwhile a replica that has accepted
    // the proposal would start a round to learn its outcome.
    for (const replica of told) world.sendSettled(replica, proposal, isNextNear);
    if (told.length + 1 < world.topology().sizeOf(register) || failed.size > 0) {
      world.missedBy(
        world
          .topology()
          .replicas(register)
          .filter((replica) => !yes.has(replica)),
      );
      world.over(id);
      this.missedMs = world.elapsedMs();
      return false;
    }
    if (!yes.has(world.topology().self)) world.missedBy([world.topology().self]);
    const late = new Set(told.filter((replica) => !yes.has(replica)));
    if (late.size === 0) world.over(id);
    else this.rounds.set(id, { proposal, bytes, late, sinceMs: this.chosenMs });
    if (this.rounds.size > MAX_LATE) this.trim();
    return true;
  }

  /** Handles a vote that arrives after the round was chosen. */
  answered(peer: number, id: number, { vote }: AcceptorVote): void {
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
    this.rounds = freshCopyOfMap(this.rounds);
    for (const [id, told] of this.rounds) {
      if (told.patienceMs === undefined) {
        const whole = told.proposal as Proposal;
        told.patienceMs = LATE_MS + proposalTransferMs(whole, told.bytes);
        told.proposal = { ...whole, keys: whole.keys.map(({ db, key }) => ({ db, key })) };
      }
      if (now - told.sinceMs >= told.patienceMs && !this.isAwaited(told)) this.spread(id);
    }
  }

  private trim(): void {
    const [[id, oldest]] = this.rounds;
    if (this.rounds.size > MAX_LATE_IF_BUSY || !this.isAwaited(oldest)) this.spread(id);
  }

  /**
   * Whether to keep waiting for late votes because the cluster is busy. After a long task on this node, they
   * may lie unread in its sockets.
   */
  private isAwaited({ sinceMs }: Told): boolean {
    return sinceMs > this.world.progress.cutoff(LATE_MS);
  }

  /**
   * The longest time that the peer's vote has been outstanding on a proposal that was chosen without it, in
   * ms. Returns 0 if no such vote is awaited.
   */
  waitsFor(peer: number, now: number): number {
    for (const { late, sinceMs } of this.rounds.values()) if (late.has(peer)) return now - sinceMs;
    return 0;
  }

  /**
   * Called when the register's replicas have changed. Sends out the records of all rounds with missing votes,
   * since it is unknown which replica has them.
   */
  replicasChanged(): void {
    for (const id of this.rounds.keys()) this.spread(id);
  }

  private spread(id: number): void {
    const { proposal, late } = this.rounds.get(id)!;
    this.world.missedBy(late);
    this.end(id);
    this.missedMs = this.world.elapsedMs();
    this.world.spread(proposal);
  }

  private end(id: number): void {
    this.rounds.delete(id);
    this.world.over(id);
  }
}

import type { NodeContext } from '../../context/index.js';
import type { LongScriptPriorityClaims } from '../../membership/index.js';
import type {
  CoordinatorRequest,
  LongReplyMemoryGate,
  LongRunKeyLock,
  UrgentKeyCopies,
} from '../../replication/index.js';
import type { ForwardRejectionCode, PeerQueryService, RequestFailure } from '../../rpc/index.js';
import type { FlushMarkKeeper, HybridClock } from '../../versions/index.js';
import type { Acceptor } from '../acceptor/acceptor.js';
import type { Proposal, ProposalWithoutRecords } from '../proposal.js';
import type { PrepareRequest } from '../register-wire.js';
import type { PaxosVersionWriterNames } from '../serial-names.js';
import type { Task } from '../task.js';

/** The parts of the node that leaders use directly. */
export interface LeaderContext
  extends Pick<NodeContext, 'store' | 'clock' | 'progress' | 'topology' | 'random'> {
  readonly copies: Pick<UrgentKeyCopies, 'pull' | 'offer'>;
  readonly hlc: HybridClock;
  readonly marks: FlushMarkKeeper;
  readonly names: PaxosVersionWriterNames;
  /** The proposer name that this node puts into its ballots. */
  readonly proposer: string;
  /**
   * A counter that rises whenever other nodes may have coordinated plain (non-Paxos) writes, for example
   * while this process was paused (see `MainThreadPauseDetector`).
   */
  tenureVersion(register: number): number;
  /** The `request-timeout` setting, in ms. */
  requestTimeout(): number;
  /** The `max-clock-drift` setting, in ms. */
  maxClockDrift(): number;
  /** Reports that this node's disk is holding up a round, so that another replica should lead. */
  diskLags(): void;
  /** Reports, at a tick, that this node's disk has held up a round briefly. */
  diskDelays(): void;
  /** Whether enough of the register's replicas have free space for a proposal of this size. */
  fitsDisks(register: number, bytes: number): boolean;
  readonly scriptClaims: Pick<
    LongScriptPriorityClaims,
    'runBegan' | 'runEnded' | 'scriptEnded' | 'readerWaits' | 'mustWait'
  >;
  /** Reports that these replicas may lack a chosen proposal, so that WAIT does not count them. */
  missedBy(replicas: Iterable<number>): void;
  /** Whether the read lease covers this request, so that no majority need confirm what it has read. */
  isLeased(request: CoordinatorRequest): boolean;
  readonly replyRoom: Pick<LongReplyMemoryGate, 'holdsBackInRegister' | 'ran'>;
  /** Returns the locks of the long script that runs on this node, or null. */
  currentHold(): LongRunKeyLock | null;
  /** Pings the peer and reports whether it answered (see `PeerRpc`). */
  ping(peer: number, done: (isAnswered: boolean) => void): void;
  query: PeerQueryService['query'];
  /** Synchronizes this node's rows of a register's slots with the peer's. `failure` is null on success. */
  repairWith(peer: number, register: number, done: (failure: string | null) => void): void;
}

/** The state and the side effects that all leaders on a node share. `registers.ts` implements it. */
export interface LeaderWorld extends LeaderContext {
  readonly acceptor: Acceptor;
  /** The wall-clock time, in Unix ms. */
  now(): number;
  elapsedMs(): number;
  /**
   * The time (`elapsedMs`) at which this node began to serve, or the current time if it has not begun yet.
   */
  formedMs(): number;
  /** Stops routing replies for the prepare request or proposal with this id. */
  over(id: number): void;
  takeTenure(): number;
  /**
   * Encodes a proposal, with large collections as changes only. Returns undefined if a page cannot be read.
   */
  encode(proposal: Proposal): Buffer | undefined;
  // `sendPrepare` and `sendAccept` return false if the message cannot be sent.
  sendPrepare(peer: number, question: PrepareRequest): boolean;
  /**
   * Sends a proposal. `bytes` is the result of `encode`. Without `bytes`, the proposal is encoded for a peer
   * that lacks the records which its changes apply to (see `encodeRebasedProposal`).
   */
  sendAccept(peer: number, id: number, proposal: Proposal, bytes?: Buffer): boolean;
  /** Tells the peer that the leader has itself voted for the proposal (see `PeerMessageType.LeaderVote`). */
  sendOwnVote(peer: number, proposal: Proposal): void;
  sendAgain(peers: readonly number[], id: number, proposal: Proposal): void;
  /**
   * Whether a new exchange with the peer would be delayed, because a message is only partly sent or received.
   */
  isHeldUp(peer: number): boolean;
  /** Tells the peer that the proposal with this ballot was chosen. */
  sendSettled(peer: number, proposal: Proposal, isPatient: boolean): void;
  /**
   * Sends the current records of the proposal's keys to the other replicas, and stores hints for those that
   * do not confirm them.
   */
  spread(proposal: ProposalWithoutRecords): void;
  end(task: Task, failure: RequestFailure | null): void;
  /**
   * Gives the task back to be routed anew, or ends it with `failure` if it cannot be. The task has had no
   * effect, unless `bounce` is `FORWARD_REPLY_IN_DOUBT`.
   */
  move(task: Task, failure: RequestFailure, bounce?: ForwardRejectionCode): void;
}

/** The services that schedule a node's leaders and route replies to them. */
export interface LeaderScheduler<Leader> {
  /**
   * Allocates an id for a prepare request or a proposal. Replies with this id go to the leader until `over`
   * is called.
   */
  takeId(leader: Leader): number;
  /** Schedules a call of the leader's `advance` at the end of this event-loop turn. */
  plan(leader: Leader): void;
  /** Whether writes are paused. If so, the leader's `advance` is called when the pause ends. */
  isPaused(leader: Leader): boolean;
}

import type { NodeContext } from '../../node-part.js';
import type { UrgentCopies } from '../../replication/index.js';
import type { Bounce, Failure } from '../../rpc/index.js';
import type { HybridClock } from '../../versions/index.js';
import type { Acceptor } from '../acceptor/acceptor.js';
import type { Proposal } from '../proposal.js';
import type { Prepare } from '../register-wire.js';
import type { SerialNames } from '../serial-names.js';
import type { Task } from '../task.js';

/** The parts of the node that leaders use directly. */
export interface LeaderContext extends Pick<NodeContext, 'store' | 'progress' | 'topology' | 'random'> {
  readonly copies: Pick<UrgentCopies, 'pull' | 'offer'>;
  readonly hlc: HybridClock;
  readonly names: SerialNames;
  /** In this node's ballots. */
  readonly proposer: string;
  /** Rises when other nodes may have coordinated plain writes: see `Absences`. */
  leaseVersion(): number;
  /** ms */
  requestTimeout(): number;
  /** This node's disk keeps a round waiting, so another replica should lead. */
  diskLags(): void;
  /** See `Calls`. */
  ping(peer: number, done: (isAnswered: boolean) => void): void;
  /** Makes the data rows of this node and the peer equal; `failure` is null when they are. */
  repairWith(peer: number, done: (failure: string | null) => void): void;
}

/** What the leaders of one node share, and what they do to the world (`registers.ts`). */
export interface LeaderWorld extends LeaderContext {
  readonly acceptor: Acceptor;
  /** Unix ms. */
  now(): number;
  elapsedMs(): number;
  /** When this node began to serve, by `elapsedMs`. */
  formedMs(): number;
  /** No more answers to that question or proposal are wanted. */
  over(id: number): void;
  takeLease(): number;
  /** Of large collections only what has changed. undefined: a page cannot be read. */
  encode(proposal: Proposal): Buffer | undefined;
  // Each false: it cannot be sent.
  sendPrepare(peer: number, question: Prepare): boolean;
  /** `bytes`: from `encode`; without them it goes whole, or `rebased`. */
  sendAccept(peer: number, id: number, proposal: Proposal, bytes?: Buffer): boolean;
  /** See `Message.LeaderVote`. */
  sendOwnVote(peer: number, proposal: Proposal): void;
  sendAgain(peers: readonly number[], id: number, proposal: Proposal): void;
  /** See `Transport`. */
  isHeldUp(peer: number): boolean;
  /** The proposal that the peer has accepted under this ballot was chosen. */
  sendSettled(peer: number, proposal: Proposal): void;
  /** What there is of the proposal's keys by now goes to their other replicas, with hints for those that do not confirm it. */
  spread(proposal: Proposal): void;
  end(task: Task, failure: Failure | null): void;
  /** It has to be led elsewhere; nothing has been done of it, unless `bounce` says so. */
  move(task: Task, failure: Failure, bounce?: Bounce): void;
}

/** Who calls the leaders of a node. */
export interface LeaderCalls<Leader> {
  /** A number for a question or a proposal; its answers come to the leader until `over`. */
  takeId(leader: Leader): number;
  /** `advance` is to be called at the end of this turn. */
  plan(leader: Leader): void;
  /** Nothing may run for now; `advance` is called when it may. */
  isPaused(leader: Leader): boolean;
}

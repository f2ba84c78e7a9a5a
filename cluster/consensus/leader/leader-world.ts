import type { RecordEntry, RecordStore } from '../../../storage/records/index.js';
import type { UrgentCopies } from '../../replication/index.js';
import type { Topology } from '../../ring/index.js';
import type { Bounce, Progress } from '../../rpc/index.js';
import type { HybridClock } from '../../versions/index.js';
import type { Acceptor } from '../acceptor/acceptor.js';
import type { Ballot } from '../ballot.js';
import type { Proposal } from '../proposal.js';
import type { KeyHeld } from '../register-wire.js';
import type { SerialNames } from '../serial-names.js';
import type { Task } from '../task.js';

/** What the leaders of one node share, and what they do to the world (`registers.ts`). */
export interface LeaderWorld {
  readonly store: RecordStore;
  readonly acceptor: Acceptor;
  readonly progress: Progress;
  readonly copies: Pick<UrgentCopies, 'pull' | 'offer'>;
  readonly hlc: HybridClock;
  readonly names: SerialNames;
  /** In this node's ballots. */
  readonly proposer: string;
  topology(): Topology;
  /** Rises when other nodes may have coordinated plain writes: see `Absences`. */
  leaseVersion(): number;
  self(): number;
  /** Unix ms. */
  now(): number;
  elapsedMs(): number;
  /** When this node began to serve, by `elapsedMs`. */
  formedMs(): number;
  /** Uniform in [0, 1). */
  chance(): number;
  /** ms */
  requestTimeout(): number;
  /** No more answers to that question or proposal are wanted. */
  over(id: number): void;
  /** This node's disk keeps a round waiting, so another replica should lead. */
  diskLags(): void;
  takeLease(): number;
  /** Fetches the records of these entries, and waits for the log to have them; `failure` is a reason without its outcome, or null. */
  load(entries: readonly RecordEntry[], done: (failure: string | null) => void): void;
  /** The entries of all keys of the proposals, in their order, pinned. */
  pinAll(proposals: readonly Proposal[]): RecordEntry[];
  /** Of large collections only what has changed. undefined: a page cannot be read. */
  encode(proposal: Proposal): Buffer | undefined;
  /** Merges into the entry what the peer's data rows have of it; of a large collection only the parts that differ travel. */
  fetchFrom(peer: number, entry: RecordEntry, done: (isThere: boolean) => void): void;
  // Each false: it cannot be sent.
  /** `since`: see `PrepareMessage`. */
  sendPrepare(
    peer: number,
    id: number,
    slot: number,
    ballot: Ballot,
    entries: readonly KeyHeld[],
    since?: number,
  ): boolean;
  /** `bytes`: from `encode`; without them it goes whole, or `rebased`. */
  sendAccept(peer: number, id: number, proposal: Proposal, bytes?: Buffer): boolean;
  /** See `Message.LeaderVote`. */
  sendOwnVote(peer: number, proposal: Proposal): void;
  sendAgain(peers: readonly number[], id: number, proposal: Proposal): void;
  /** See `Calls`. */
  ping(peer: number, done: (isAnswered: boolean) => void): void;
  /** See `Transport`. */
  isHeldUp(peer: number): boolean;
  /** The proposal that the peer has accepted under this ballot was chosen. */
  sendSettled(peer: number, proposal: Proposal): void;
  /** What there is of the proposal's keys by now goes to their other replicas, with hints for those that do not confirm it. */
  spread(proposal: Proposal): void;
  end(task: Task, failure: string | null): void;
  /** It has to be led elsewhere; nothing has been done of it, unless `bounce` says so. */
  move(task: Task, reason: string, bounce?: Bounce): void;
  /** Makes the data rows of this node and the peer equal; `failure` is null when they are. */
  repairWith(peer: number, done: (failure: string | null) => void): void;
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

import type { NodePart } from '../../context/index.js';
import { canServeConsistencyLevel, NO_MEMBER, QUORUM, UNSHARDED_CLUSTER_SHARD } from '../../ring/index.js';
import { disksPreventCatchUp, MAX_DEADLINE_EXTENSION_MS, type PeerId } from '../../rpc/index.js';
import { otherLiveReplicas } from '../leader/round-time.js';
import {
  LEADER_READ_QUERY,
  type LeaderReadJobs,
  LeaderReadReplyKind,
  LeaderReadRequestKind,
  type LeaderReadsWorld,
} from './read-jobs.js';
import type { SlotRanges } from './slot-ranges.js';

const NO_MAJORITY =
  'NOQUORUM the command needs a majority of the replicas: check for nodes that are down, are still refilling a new disk, or have a full or failing disk; nothing was read';
const NO_LEADER = 'NOQUORUM no node has caught up with a majority in time: try again; nothing was read';
const NOT_SERVED = 'TRYAGAIN this node has left the cluster, or the cluster was sharded; nothing was read';
const REPLY_LOST = 'NOQUORUM the reply of the leader was lost, and the command cannot be repeated';
const TOO_LONG = 'ERR the request or its reply is longer than a message between nodes may be';

/** The slots that a read is confined to, and the receiver of the pieces that it sends ahead of its result. */
interface Share {
  readonly slots: SlotRanges;
  take(piece: string, goOn: () => void): void;
  /** Drops the pieces so far, because the read starts again. */
  restart(): void;
  /** Ends the read in place of `done`, if its slots have come to have several leaders. */
  fallApart(): void;
}

export interface KeylessLeaderRead {
  readonly request: string;
  /** Without it the read is of all slots, and needs an unsharded cluster. */
  readonly share?: Share;
  /** False if a second run would give another result. */
  readonly isRepeatable: boolean;
  /** True if a script or transaction waits for the read. Neither it nor those behind it may time out. */
  readonly isEnclosed: boolean;
  /** The time of that script or transaction, in Unix ms, if the read is to judge expiry by it. */
  readonly now?: number;
  /** True if a read of some slots may rest on the read lease, and so on the rates of clocks. */
  readonly mayUseLease?: boolean | undefined;
  /**
   * Set if the read is of something that stays on a former leader, such as a cursor. Returns true for the
   * result of a node that lacks it. The replicas are then asked one by one. With shards any member may have
   * it, and this node is asked first.
   */
  readonly isMiss?: ((result: string) => boolean) | undefined;
  /** Returns false once the client has left. */
  isWanted(): boolean;
  /** Whether the client has closed its sending side. After `request-timeout` the leader is told so. */
  hasLeft?(): boolean;
  done(failure: string | null, result: string | string[]): void;
}

interface Asking {
  readonly read: KeylessLeaderRead;
  /** The read's name, a space and the request. */
  readonly question: string;
  /** The pieces of the present run, and the question for its next one. */
  fetching?: { readonly pieces: string[]; question: string } | undefined;
  readonly sinceMs: number;
  /** When this node last had a majority during the read. */
  majorityMs: number;
  tries: number;
  /** The first member that the read has left because that member was slow. */
  slowMember?: PeerId;
  miss?: Miss;
}

/** The search among the replicas for something that the leader lacks. */
interface Miss {
  /** The first result, which stands if no other member has a better one. */
  result: string;
  readonly unasked: PeerId[];
  /** True if a replica has not answered, and so may have run the read. */
  isInDoubt: boolean;
}

/**
 * Runs reads that name no keys, such as searches, on the caught-up leader of their slots.
 *
 * Promise: a read sees every write that a majority had acknowledged before it began. It may take any time,
 * and goes to the next leader if its leader fails.
 */
export class KeylessLeaderReads implements NodePart {
  /** The reads that ask again at the next tick. */
  private readonly paused: Asking[] = [];

  constructor(
    private readonly world: LeaderReadsWorld,
    readonly jobs: LeaderReadJobs,
  ) {}

  start(read: KeylessLeaderRead): void {
    const question = `${this.jobs.newName(read.share?.slots, read)} ${read.request}`;
    const sinceMs = this.world.clock.elapsed();
    const asking: Asking = { read, question, sinceMs, majorityMs: sinceMs, tries: 0 };
    const { unsharded, self, peers } = this.world.node.topology;
    if (unsharded || read.isMiss === undefined) return this.ask(asking);
    asking.miss = { result: '', unasked: [...peers], isInDoubt: false };
    this.ask(asking, self);
  }

  /** Runs a short read of something that stays on this member. The result is undefined if none comes. */
  askMember(member: PeerId, request: string, done: (result: string | undefined) => void): void {
    const question = `${LeaderReadRequestKind.AsFormerLeader}${this.jobs.newName()} ${request}`;
    const take = (answer: string | null): void =>
      done(answer?.[0] === LeaderReadReplyKind.Done ? answer.slice(1) : undefined);
    if (member === this.world.node.topology.self) this.jobs.answer(question, take);
    else if (this.world.node.isUp(member)) this.world.node.query(member, LEADER_READ_QUERY, question, take);
    else done(undefined);
  }

  /**
   * Splits the slots by the node that runs their reads. A shard of which this node reaches no majority is a
   * share of its own, because its leader may be a node that this one takes for dead.
   */
  sharesOf(slots: SlotRanges): SlotRanges[] {
    const { topology } = this.world.node;
    const isCutOff = (slot: number): boolean =>
      topology.hasSteps && topology.liveReplicas(slot) < topology.majorityOf(slot);
    return slots.byLeader(topology, (slot) =>
      isCutOff(slot) ? topology.members.length + topology.shardOf(slot) : this.jobs.barrier.leaderAt(slot),
    );
  }

  tick(_: number, elapsedMs: number): void {
    this.jobs.tick(elapsedMs);
    if (this.paused.length === 0) return;
    for (const asking of this.paused.splice(0)) {
      const failure = this.failureOf(asking, elapsedMs);
      if (failure === null) this.askAnew(asking);
      else asking.read.done(failure, '');
    }
  }

  private askAnew(asking: Asking): void {
    const { share } = asking.read;
    asking.fetching = undefined;
    share?.restart();
    if (share !== undefined && this.sharesOf(share.slots).length > 1) share.fallApart();
    else this.ask(asking);
  }

  private ask(asking: Asking, member = this.memberFor(asking)): void {
    const { question } = asking.fetching ?? asking;
    this.send(asking, member, question, (answer) => this.take(asking, member, answer));
  }

  private send(asking: Asking, member: PeerId, text: string, take: (answer: string) => void): void {
    const { node, clock, requestTimeout } = this.world;
    const { read, miss, sinceMs } = asking;
    const mayBeUnwanted = read.hasLeft?.() === true && clock.elapsed() - sinceMs > requestTimeout();
    const directly = mayBeUnwanted
      ? LeaderReadRequestKind.DirectlyAfterClose
      : LeaderReadRequestKind.Directly;
    const question = (miss === undefined ? directly : LeaderReadRequestKind.AsFormerLeader) + text;
    if (member === NO_MEMBER) take(LeaderReadReplyKind.NotBegun);
    else if (member === node.topology.self) this.jobs.answer(question, take);
    else
      node.query(member, LEADER_READ_QUERY, question, (answer, failure) => {
        if (failure === 'too-long' || answer?.[0] === '-') read.done(TOO_LONG, '');
        else
          take(answer ?? (failure === 'not-sent' ? LeaderReadReplyKind.NotBegun : LeaderReadReplyKind.Lost));
      });
  }

  private take(asking: Asking, member: PeerId, answer: string): void {
    const { read, miss } = asking;
    if (answer[0] === LeaderReadReplyKind.Done) return this.takeResult(asking, answer.slice(1));
    if (answer[0] === LeaderReadReplyKind.Piece) return this.takePiece(asking, member, answer);
    const isLost = answer === LeaderReadReplyKind.Lost || asking.fetching !== undefined;
    if (read.isEnclosed && this.hasMajority(read)) this.world.progress.made();
    if (answer === LeaderReadReplyKind.Running) this.keepWaiting(asking, member);
    else if (miss !== undefined) {
      miss.isInDoubt ||= isLost;
      asking.fetching = undefined;
      this.askNextReplica(asking, miss);
    } else if (isLost && !read.isRepeatable) read.done(REPLY_LOST, '');
    else this.paused.push(asking);
  }

  private takePiece(asking: Asking, member: PeerId, answer: string): void {
    const { clock, progress } = this.world;
    const { read } = asking;
    const end = answer.indexOf(' ');
    const [next, piece] = [answer.slice(1, end), answer.slice(end + 1)];
    const pieces = asking.fetching?.pieces ?? [];
    if (next === '') return read.done(null, [...pieces, piece]);
    asking.fetching = { pieces, question: `${next} ` };
    progress.made();
    // Defer the request for the next piece. If this node is the leader, the answers come at once, and would
    // leave no time for other work.
    const goOn = (): void =>
      clock.defer(() => (read.isWanted() ? this.ask(asking, member) : this.abandon(asking, member)));
    if (read.share !== undefined) return read.share.take(piece, goOn);
    pieces.push(piece);
    goOn();
  }

  private abandon(asking: Asking, member: PeerId): void {
    const { node } = this.world;
    const question = LeaderReadRequestKind.ToStop + asking.fetching!.question;
    if (member === node.topology.self) this.jobs.answer(question, () => {});
    else node.query(member, LEADER_READ_QUERY, question, () => {});
    this.paused.push(asking);
  }

  private takeResult(asking: Asking, result: string): void {
    if (!asking.read.isMiss?.(result)) return asking.read.done(null, result);
    const { topology } = this.world.node;
    const own = topology.isReplica[UNSHARDED_CLUSTER_SHARD] === 1 ? [topology.self] : [];
    asking.miss ??= {
      result,
      unasked: [...own, ...otherLiveReplicas(topology, UNSHARDED_CLUSTER_SHARD)],
      isInDoubt: false,
    };
    asking.miss.result ||= result;
    this.askNextReplica(asking, asking.miss);
  }

  /**
   * A read that has passed its barrier may finish where it is, even if another node takes the lead. It leaves
   * a second slow member only if that member reports a fault itself, because the read may be the cause.
   */
  private keepWaiting(asking: Asking, member: PeerId): void {
    const { slow, unable, firstLive } = this.world.node.topology;
    const slot = asking.read.share?.slots.first ?? UNSHARDED_CLUSTER_SHARD;
    const isAvoided = slow[member] === 1 && firstLive[slot] !== member && asking.miss === undefined;
    if (isAvoided) asking.slowMember ??= member;
    const isStuck = isAvoided && (member === asking.slowMember || unable.includes(member));
    if (asking.read.isWanted() && !isStuck) this.ask(asking, member);
    else this.paused.push(asking);
  }

  private askNextReplica(asking: Asking, { result, unasked, isInDoubt }: Miss): void {
    const member = unasked.shift();
    if (member !== undefined) this.ask(asking, member);
    else if (isInDoubt) asking.read.done(REPLY_LOST, '');
    else asking.read.done(null, result);
  }

  /** Every second try goes through a peer, which may reach a leader that this node takes for dead. */
  private memberFor(asking: Asking): PeerId {
    const { node } = this.world;
    const leader = this.jobs.leaderOf(asking.read.share?.slots);
    if (asking.tries++ % 2 === 0 || this.jobs.barrier.hasLongScript) return leader;
    const others = node.topology.peers.filter((peer) => peer !== leader && node.isUp(peer));
    return others[(asking.tries / 2) % others.length] ?? leader;
  }

  private hasMajority({ share }: KeylessLeaderRead): boolean {
    const { topology } = this.world.node;
    if (share !== undefined) return share.slots.haveMajority(topology);
    return (
      canServeConsistencyLevel(topology, QUORUM) && !disksPreventCatchUp(topology, UNSHARDED_CLUSTER_SHARD)
    );
  }

  private failureOf(asking: Asking, elapsedMs: number): string | null {
    const { node, progress, requestTimeout } = this.world;
    if (!node.ready || !(node.topology.unsharded || asking.read.share)) return NOT_SERVED;
    if (elapsedMs - asking.sinceMs > MAX_DEADLINE_EXTENSION_MS || !asking.read.isWanted()) return NO_LEADER;
    if (this.hasMajority(asking.read)) asking.majorityMs = elapsedMs;
    return asking.majorityMs + requestTimeout() <= progress.cutoff() ? NO_MAJORITY : null;
  }
}

import type { NodePart } from '../../node-part.js';
import { NOBODY, ONLY_GROUP, QUORUM, servesLevel } from '../../ring/index.js';
import { lacksWriters, MAX_WAIT_MS, type PeerId } from '../../rpc/index.js';
import { otherReplicas } from '../leader/round-time.js';
import { Asked, LEADER_READ_QUERY, type ReadJobs, type ReadsWorld, Told } from './read-jobs.js';

const NO_MAJORITY =
  'NOQUORUM the command needs a majority of the replicas: check for nodes that are down, are still refilling a new disk, or have a full disk; nothing was read';
const NO_LEADER = 'NOQUORUM no node has caught up with a majority in time: try again; nothing was read';
const NOT_SERVED = 'TRYAGAIN this node has left the cluster, or the cluster was sharded; nothing was read';
const REPLY_LOST = 'NOQUORUM the reply of the leader was lost, and the command cannot be repeated';
const TOO_LONG = 'ERR the request or its reply is longer than a message between nodes may be';

interface LeaderRead {
  readonly request: string;
  /** False if a second run would give another result. */
  readonly isRepeatable: boolean;
  /** True if a script or transaction waits for the read. Neither it nor those behind it may time out. */
  readonly isEnclosed: boolean;
  /**
   * Set if the read is of something that stays on a former leader, such as a cursor. Returns true for the
   * result of a node that lacks it. The replicas are then asked one by one.
   */
  readonly isMiss?: ((result: string) => boolean) | undefined;
  /** Returns false once the client has left. */
  isWanted(): boolean;
  done(failure: string | null, result: string | string[]): void;
}

interface Asking {
  readonly read: LeaderRead;
  /** The read's name, a space and the request. */
  readonly question: string;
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
  /** The leader's result, which stands if no replica has a better one. */
  readonly result: string;
  readonly unasked: PeerId[];
  /** True if a replica has not answered, and so may have run the read. */
  isInDoubt: boolean;
}

/**
 * Runs reads that name no keys, such as searches, on the caught-up leader of an unsharded cluster.
 *
 * Promise: a read sees every write that a majority had acknowledged before it began. It may take any time,
 * and goes to the next leader if its leader fails.
 */
export class LeaderReads implements NodePart {
  /** The reads that ask again at the next tick. */
  private readonly paused: Asking[] = [];

  constructor(
    private readonly world: ReadsWorld,
    readonly jobs: ReadJobs,
  ) {}

  start(read: LeaderRead): void {
    const question = `${this.jobs.newName()} ${read.request}`;
    const sinceMs = this.world.clock.elapsed();
    this.ask({ read, question, sinceMs, majorityMs: sinceMs, tries: 0 });
  }

  tick(_: number, elapsedMs: number): void {
    this.jobs.tick(elapsedMs);
    if (this.paused.length === 0) return;
    for (const asking of this.paused.splice(0)) {
      const failure = this.failureOf(asking, elapsedMs);
      if (failure === null) this.ask(asking);
      else asking.read.done(failure, '');
    }
  }

  private ask(asking: Asking, member = this.memberFor(asking)): void {
    this.send(asking, member, asking.question, (answer) => this.take(asking, member, answer));
  }

  private send({ read, miss }: Asking, member: PeerId, text: string, take: (answer: string) => void): void {
    const { node } = this.world;
    const question = (miss === undefined ? Asked.Directly : Asked.AsFormerLeader) + text;
    if (member === NOBODY) take(Told.NotBegun);
    else if (member === node.topology.self) this.jobs.answer(question, take);
    else
      node.query(member, LEADER_READ_QUERY, question, (answer, failure) => {
        if (failure === 'too-long' || answer?.[0] === '-') read.done(TOO_LONG, '');
        else take(answer ?? (failure === 'not-sent' ? Told.NotBegun : Told.Lost));
      });
  }

  private take(asking: Asking, member: PeerId, answer: string): void {
    const { read, miss } = asking;
    if (answer[0] === Told.Done) return this.takeResult(asking, answer.slice(1));
    if (answer[0] === Told.Piece) return this.takePiece(asking, member, answer, []);
    if (read.isEnclosed && this.hasMajority) this.world.progress.made();
    if (answer === Told.Running) this.keepWaiting(asking, member);
    else if (miss !== undefined) {
      miss.isInDoubt ||= answer === Told.Lost;
      this.askNextReplica(asking, miss);
    } else if (answer === Told.Lost && !read.isRepeatable) read.done(REPLY_LOST, '');
    else this.paused.push(asking);
  }

  private takePiece(asking: Asking, member: PeerId, answer: string, pieces: string[]): void {
    if (answer[0] !== Told.Piece) return this.take(asking, member, Told.Lost);
    const { clock, progress } = this.world;
    const end = answer.indexOf(' ');
    const next = answer.slice(1, end);
    pieces.push(answer.slice(end + 1));
    if (next === '') return asking.read.done(null, pieces);
    progress.made();
    // This node's own answers come at once, and would leave no time for other work.
    clock.defer(() =>
      this.send(asking, member, `${next} `, (more) => this.takePiece(asking, member, more, pieces)),
    );
  }

  private takeResult(asking: Asking, result: string): void {
    if (!asking.read.isMiss?.(result)) return asking.read.done(null, result);
    const { topology } = this.world.node;
    const own = topology.isReplica[ONLY_GROUP] === 1 ? [topology.self] : [];
    asking.miss ??= { result, unasked: [...own, ...otherReplicas(topology, ONLY_GROUP)], isInDoubt: false };
    this.askNextReplica(asking, asking.miss);
  }

  /**
   * A read that has passed its barrier may finish where it is, even if another node takes the lead. It leaves
   * a second slow member only if that member reports a fault itself, because the read may be the cause.
   */
  private keepWaiting(asking: Asking, member: PeerId): void {
    const { slow, unable, firstLive } = this.world.node.topology;
    const isAvoided = slow[member] === 1 && firstLive[ONLY_GROUP] !== member && asking.miss === undefined;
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
    const { leader, hasLongScript } = this.jobs.barrier;
    if (asking.tries++ % 2 === 0 || hasLongScript) return leader;
    const others = node.topology.peers.filter((peer) => peer !== leader && node.isUp(peer));
    return others[(asking.tries / 2) % others.length] ?? leader;
  }

  private get hasMajority(): boolean {
    const { topology } = this.world.node;
    return servesLevel(topology, QUORUM) && !lacksWriters(topology, ONLY_GROUP);
  }

  private failureOf(asking: Asking, elapsedMs: number): string | null {
    const { node, progress, requestTimeout } = this.world;
    const { topology } = node;
    if (!node.ready || !topology.unsharded) return NOT_SERVED;
    if (elapsedMs - asking.sinceMs > MAX_WAIT_MS || !asking.read.isWanted()) return NO_LEADER;
    if (this.hasMajority) asking.majorityMs = elapsedMs;
    return asking.majorityMs + requestTimeout() <= progress.cutoff() ? NO_MAJORITY : null;
  }
}

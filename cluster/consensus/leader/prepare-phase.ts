import type { RecordCacheEntry } from '../../../storage/records/index.js';
import { type Ballot, NO_BALLOT } from '../../paxos/index.js';
import { SLOW_RECORD_COPY_MS } from '../../replication/index.js';
import { NO_DOTS, recordSubsumes } from '../../versions/index.js';
import type { AcceptorVote } from '../acceptor/acceptor.js';
import type { EncodedProposal, RebuildRecordCallback } from '../proposal.js';
import type { PrepareReply } from '../register-wire.js';
import type { Task } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import { otherLiveReplicas } from './round-time.js';
import {
  countRepliesWithIntactRecord,
  isPromiseWorthAwaiting,
  PrepareRound,
  replicasYetToPromise,
} from './rounds.js';

/**
 * How long after its start a prepare request with `patient` set still waits for replicas beyond the majority,
 * in ms.
 */
const PATIENT_MS = 50;
/**
 * If damaged records leave a key without a majority, or the leader `needsMore`, how long after its start the
 * request still waits for further replicas, in ms. Half of `request-timeout` applies if that is less.
 */
const SOUND_MS = 1000;
/**
 * The time that a replica is allowed for each key of a prepare request before the request may be resent, in
 * ms.
 */
const KEY_MS = 0.05;
/**
 * How many times one prepare request fetches newer records from a replica. After that, the replica is asked
 * to send whole records; huge ones are still fetched.
 */
const MAX_FETCHES = 2;

/**
 * Callbacks from the prepare phase to its leader. Of those that report an outcome, only `lost` and `hopeless`
 * can be called from inside `start`.
 */
export interface PrepareEvents {
  /** Allocates the id of a new prepare request. */
  takeId(): number;
  /**
   * Called when a majority that includes this node has promised. The entries stay pinned until the call
   * returns.
   */
  ended(ask: PrepareRound): void;
  /** Whether the leader needs further promises than those of the majority that has answered. */
  needsMore?(ask: PrepareRound): boolean;
  /**
   * Called when an acceptor has promised a higher ballot, or with `NO_BALLOT` when the request has timed out.
   */
  lost(promised: Ballot): void;
  /** Called when a majority has become impossible. `answers` replicas have promised, of `needed`. */
  hopeless(answers: number, needed: number): void;
}

/**
 * An outstanding prepare request: the data needed to decode its replies, and the callback that receives them.
 */
export interface OutstandingPrepare {
  readonly register: number;
  /** The cache entries of the requested keys. */
  readonly entries: readonly RecordCacheEntry[];
  /**
   * Rebuilds records from the changes in a reply's proposals. Set only if replies may carry changes and dots
   * in place of whole records.
   */
  readonly rebuild?: RebuildRecordCallback;
  answered(peer: number, id: number, answer: PrepareReply): void;
}

/**
 * Runs a leader's prepare requests, one at a time. Each asks the replicas to promise a ballot and to report
 * their records of some keys.
 *
 * For a collection, a replica reports only the dots. Its reply counts if this node's record contains them
 * all. Otherwise the leader fetches the differences and asks again, because what it fetched may be newer than
 * the promise. A replica reports pending proposals as changes, and omits those that this leader made under
 * its tenure.
 */
export class PreparePhase implements OutstandingPrepare {
  readonly rebuild: RebuildRecordCallback = (key, change) => this.world.acceptor.bases.rebuild(key, change);
  private ask: PrepareRound | null = null;
  /**
   * State of the current request: the tenure's first round, the peers being fetched from, and the number of
   * fetches from each.
   */
  private since = 0;
  private readonly fetching = new Set<number>();
  private readonly fetches = new Map<number, number>();
  /** Maps each entry that is being fetched to the peer that it comes from. */
  private readonly behind = new Map<RecordCacheEntry, number>();
  /** The pinned entries whose records are the bases of changes that replicas have reported. */
  private readonly bases: RecordCacheEntry[] = [];

  constructor(
    readonly register: number,
    private readonly world: LeaderWorld,
    private readonly events: PrepareEvents,
  ) {}

  /** The id of the current prepare request, or undefined if there is none. */
  get id(): number | undefined {
    return this.ask?.id;
  }

  /** The entries of the current request's keys, which are needed to decode its replies. */
  get entries(): readonly RecordCacheEntry[] {
    return this.ask?.entries ?? [];
  }

  /**
   * The entries that are still being fetched for the current request, each with the peer that it comes from.
   * Empty until the request has lasted `SLOW_RECORD_COPY_MS`.
   */
  get longCopies(): [entry: RecordCacheEntry, peer: number][] {
    return this.ask !== null && this.ask.time.lasted >= SLOW_RECORD_COPY_MS ? [...this.behind] : [];
  }

  /**
   * Sends a prepare request for `entries`. `tasks` are the operations waiting at this moment. If `patient`,
   * it briefly waits for more than a majority. `first` is the tenure's first ballot.
   */
  start(
    ballot: Ballot,
    entries: readonly RecordCacheEntry[],
    tasks: readonly Task[],
    patient: boolean,
    first: Ballot,
  ): void {
    const { world, register } = this;
    const ask = new PrepareRound(world, register, this.events.takeId(), ballot, entries, tasks, patient);
    // Pin the entries, so that the cache does not replace them during the request.
    for (const entry of entries) entry.pins++;
    this.ask = ask;
    this.since = first.round;
    if (this.fetches.size > 0) {
      this.fetching.clear();
      this.fetches.clear();
    }
    const promised = (vote: AcceptorVote): void => {
      const proposals = world.acceptor.held.of(register).map(({ proposal }) => proposal);
      this.take(ask, world.topology().self, { ...vote, proposals, records: [] });
    };
    world.acceptor.prepare(register, ballot, promised, () => {
      ask.isOwnStored = true;
    });
    // This node's own acceptor may have refused at once.
    if (this.ask !== ask) return;
    for (const peer of otherLiveReplicas(world.topology(), register)) this.send(ask, peer);
    this.mayEnd(ask);
  }

  answered(peer: number, id: number, answer: PrepareReply): void {
    if (this.ask?.id === id) this.take(this.ask, peer, answer);
  }

  hasAskFrom(elapsedMs: number): boolean {
    return this.ask !== null && this.ask.time.startedMs <= elapsedMs;
  }

  peerDown(peer: number): void {
    if (this.ask?.time.peerDown(peer)) this.mayEnd(this.ask);
  }

  /**
   * Called several times a second. Resends the request to silent replicas, or gives it up after a timeout.
   */
  tick(now: number): void {
    const { ask } = this;
    if (ask === null) return;
    if (!ask.isOwnStored && ask.time.isOwnDiskLate()) this.world.diskLags();
    if (ask.time.isOver) return this.events.lost(NO_BALLOT);
    this.mayEnd(ask);
    if (this.ask === ask)
      for (const peer of ask.time.again(now, ask.entries.length * KEY_MS)) this.send(ask, peer);
  }

  drop(): void {
    const { ask } = this;
    if (ask === null) return;
    this.ask = null;
    if (this.behind.size > 0) this.behind.clear();
    this.world.over(ask.id);
    for (const entry of [...ask.entries, ...this.bases.splice(0)]) this.world.store.unpin(entry);
  }

  private send(ask: PrepareRound, peer: number): void {
    if (this.fetching.has(peer)) return;
    const { id: request, ballot, entries, own } = ask;
    // Always send the records as they were when the request began, so that the reply "same as yours" is
    // unambiguous after a resend.
    const keys = entries.map(({ db, key }, i) => ({ db, key, record: own[i] }));
    const since = this.wasAskedWhole(peer) ? undefined : this.since;
    if (!this.world.sendPrepare(peer, { request, slot: this.register, ballot, keys, since }))
      ask.failed.add(peer);
  }

  protected take(ask: PrepareRound, peer: number, answer: PrepareReply): void {
    // A resend brings duplicates. The first promise stands, even if the peer has promised a rival since. A
    // write still needs a round, which that peer will refuse. A read may get no round, but it arrived before
    // this request began, and so before the rival had the peer's promise.
    if (this.ask !== ask || ask.answers.has(peer)) return;
    ask.time.heard(peer);
    if (answer.vote === 'no') return this.events.lost(answer.promised);
    // This node cannot rebuild a proposal that the replica has reported. It may be a chosen one, so the
    // promise does not count without it.
    if (answer.vote === 'lacks' && this.wasAskedWhole(peer)) this.fetchBases(ask, peer, answer.changes!);
    else if (answer.vote === 'lacks') this.askWhole(ask, peer);
    else if (answer.vote === 'yes') {
      ask.failed.delete(peer);
      if (answer.dots === undefined) ask.answers.set(peer, answer);
      else this.takeDots(ask, peer, answer, answer.dots);
    } else ask.failed.add(peer);
    this.mayEnd(ask);
  }

  private takeDots(
    ask: PrepareRound,
    peer: number,
    answer: PrepareReply,
    dots: NonNullable<PrepareReply['dots']>,
  ): void {
    const records = [...answer.records];
    const behind: RecordCacheEntry[] = [];
    for (const [index, told] of dots) {
      const entry = ask.entries[index];
      // This node's record contains the peer's, so use it in its place. It is merged again at the end, since
      // a group commit may fail meanwhile.
      if (recordSubsumes(entry.record ?? NO_DOTS, told)) records[index] = entry.record;
      else behind.push(entry);
    }
    if (behind.length === 0) ask.answers.set(peer, { ...answer, records });
    else if (!this.fetching.has(peer)) this.catchUp(ask, peer, behind);
  }

  private catchUp(ask: PrepareRound, peer: number, entries: readonly RecordCacheEntry[]): void {
    const fetches = (this.fetches.get(peer) ?? 0) + 1;
    if (fetches > MAX_FETCHES && !this.wasAskedWhole(peer)) return this.askWhole(ask, peer);
    this.fetches.set(peer, fetches);
    this.fetching.add(peer);
    let left = entries.length;
    for (const entry of entries) {
      this.behind.set(entry, peer);
      this.world.acceptor.bases.fetchFrom(peer, entry, () => {
        if (this.ask !== ask) return;
        this.behind.delete(entry);
        if (--left === 0) this.fetched(ask, peer);
      });
    }
  }

  /**
   * Whether the replica has been asked for whole records in place of dots and changes. It still does not send
   * huge records whole.
   */
  private wasAskedWhole(peer: number): boolean {
    return (this.fetches.get(peer) ?? 0) > MAX_FETCHES;
  }

  private fetchBases(ask: PrepareRound, peer: number, changes: readonly EncodedProposal[]): void {
    if (this.fetching.has(peer)) return;
    this.fetching.add(peer);
    this.world.acceptor.bases.fetchBases(peer, changes, (entries) => {
      if (this.ask !== ask) return;
      for (const entry of entries.filter((one) => !this.bases.includes(one))) {
        entry.pins++;
        this.bases.push(entry);
      }
      this.fetched(ask, peer);
    });
  }

  private fetched(ask: PrepareRound, peer: number): void {
    this.fetching.delete(peer);
    this.send(ask, peer);
    this.mayEnd(ask);
  }

  private askWhole(ask: PrepareRound, peer: number): void {
    // Ask only once. Otherwise each late duplicate of the replica's first reply would make it send the whole
    // records again.
    if (this.wasAskedWhole(peer)) return;
    this.fetches.set(peer, MAX_FETCHES + 1);
    this.send(ask, peer);
  }

  private mayEnd(ask: PrepareRound): void {
    if (this.ask !== ask) return;
    const { topology, store, requestTimeout } = this.world;
    const needed = topology().majorityOf(this.register);
    if (ask.time.hasMajority) {
      const { lasted } = ask.time;
      const { register } = this;
      // A majority has promised. Wait a little for more replies if the request is `patient`, or if a key has
      // too few intact records so far. Ending either wait early is safe: `KeysReadFromMajority` then has a
      // record written again before it is shown, and refuses a key that has no majority of intact records.
      if (ask.patient && lasted < PATIENT_MS && isPromiseWorthAwaiting(topology(), register, ask)) return;
      const isTooFew =
        lasted < Math.min(SOUND_MS, requestTimeout() / 2) &&
        (this.events.needsMore?.(ask) ||
          ask.entries.some((_, i) => countRepliesWithIntactRecord(ask, i) < needed));
      if (isTooFew && replicasYetToPromise(topology(), register, ask).length > 0) return;
      // Renew old promises before counting them. A replica may have lost its disk since it promised, and have
      // recovered without the promise.
      if (!ask.time.areVotesFresh(() => this.mayEnd(ask))) return;
      for (const entry of ask.entries) entry.pins++;
      this.drop();
      this.events.ended(ask);
      for (const entry of ask.entries) store.unpin(entry);
    } else if (ask.time.isHopeless) {
      this.drop();
      this.events.hopeless(ask.answers.size, needed);
    }
  }
}

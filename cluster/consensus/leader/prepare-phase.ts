import type { RecordEntry } from '../../../storage/records/index.js';
import { LONG_COPY_MS } from '../../replication/index.js';
import { hasAllOf, NO_DOTS } from '../../versions/index.js';
import { type Ballot, NO_BALLOT } from '../ballot.js';
import type { EncodedProposal, Rebuild } from '../proposal.js';
import type { AskAnswer } from '../register-wire.js';
import type { Task } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import { otherReplicas } from './round-time.js';
import { Ask, awaited, isAwaited, tellersOf } from './rounds.js';

/** A patient question waits so long for those that no majority needs, ms. */
const PATIENT_MS = 50;
/** Where a record is damaged another replica is waited for so long, ms, before its key is given up. */
const SOUND_MS = 1000;
/** The time that a replica may need for each key of a question, ms. */
const KEY_MS = 0.05;
/** What a replica has more of is fetched so often in one question. Then the replica is asked for whole records; huge ones are fetched again. */
const MAX_FETCHES = 2;

/** What a leader hears of its questions; not called from inside `start` but for `lost` and `hopeless`. */
export interface PrepareEvents {
  /** A question begins: its number. */
  takeId(): number;
  /** A majority has promised, this node among them. The entries stay pinned until it returns. */
  ended(ask: Ask): void;
  /** An acceptor has promised more. */
  lost(promised: Ballot): void;
  /** There will be no majority: so many have answered. */
  hopeless(answers: number, needed: number): void;
}

/** What an answer is read for, and who is told of it. */
export interface Question {
  readonly slot: number;
  /** The keys that were asked for. */
  readonly entries: readonly RecordEntry[];
  /** Its answers may be brief: this makes the records of their proposals. */
  readonly rebuild?: Rebuild;
  answered(peer: number, id: number, answer: AskAnswer): void;
}

/**
 * A leader's question to the replicas of its slot, one at a time: do you promise this ballot, and what do you hold of these keys?
 *
 * Of a collection a replica tells only its dots. Its answer counts if this node's record has all of them. Otherwise the differences are fetched,
 * and the replica is asked again: what was fetched may be newer than its promise. Of a pending proposal it tells only the changes, and it
 * leaves out what this leader has proposed under its lease.
 */
export class PreparePhase implements Question {
  readonly rebuild: Rebuild = (key, change) => this.world.acceptor.bases.rebuild(key, change);
  private ask: Ask | null = null;
  /** Of the present question: the first round of the lease, who is being fetched from, and how often each was. */
  private since = 0;
  private readonly fetching = new Set<number>();
  private readonly fetches = new Map<number, number>();
  /** The entries that are being fetched, and from whom. */
  private readonly behind = new Map<RecordEntry, number>();
  /** Pinned: the entries that told changes build on. */
  private readonly bases: RecordEntry[] = [];

  constructor(
    readonly slot: number,
    private readonly world: LeaderWorld,
    private readonly events: PrepareEvents,
  ) {}

  /** The number of the present question; undefined: there is none. */
  get id(): number | undefined {
    return this.ask?.id;
  }

  /** The keys of the present question, so that its answers can be read. */
  get entries(): readonly RecordEntry[] {
    return this.ask?.entries ?? [];
  }

  /** The entries whose copies have kept the question waiting for a while, and the peers that they come from. */
  get longCopies(): [entry: RecordEntry, peer: number][] {
    return this.ask !== null && this.ask.time.lasted >= LONG_COPY_MS ? [...this.behind] : [];
  }

  /** `tasks`: who waits now. `patient`: see `Ask`. `first`: the ballot with which the lease was got, or is asked for. */
  start(
    ballot: Ballot,
    entries: readonly RecordEntry[],
    tasks: readonly Task[],
    patient: boolean,
    first: Ballot,
  ): void {
    const { world, slot } = this;
    const ask = new Ask(world, slot, this.events.takeId(), ballot, entries, tasks, patient);
    // They must stay what the cache knows by these keys while they are asked for.
    for (const entry of entries) entry.pins++;
    this.ask = ask;
    this.since = first.round;
    if (this.fetches.size > 0) {
      this.fetching.clear();
      this.fetches.clear();
    }
    world.acceptor.prepare(slot, ballot, (vote) => {
      const proposals = world.acceptor.held.of(slot).map(({ proposal }) => proposal);
      this.take(ask, world.topology().self, { ...vote, proposals, records: [] });
    });
    if (this.ask !== ask) return;
    for (const peer of otherReplicas(world.topology(), slot)) this.send(ask, peer);
    this.mayEnd(ask);
  }

  answered(peer: number, id: number, answer: AskAnswer): void {
    if (this.ask?.id === id) this.take(this.ask, peer, answer);
  }

  peerDown(peer: number): void {
    if (this.ask?.time.peerDown(peer)) this.mayEnd(this.ask);
  }

  /** Some times a second: what was not answered for a while is asked again, or done without. */
  tick(now: number): void {
    const { ask } = this;
    if (ask === null) return;
    if (ask.time.isOwnDiskLate()) this.world.diskLags();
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

  private send(ask: Ask, peer: number): void {
    if (this.fetching.has(peer)) return;
    const { id: request, ballot, entries, own } = ask;
    // When it is sent again our records may be others: "the same as yours" is to mean one thing.
    const keys = entries.map(({ db, key }, i) => ({ db, key, record: own[i] }));
    const since = this.wasAskedWhole(peer) ? undefined : this.since;
    if (!this.world.sendPrepare(peer, { request, slot: this.slot, ballot, keys, since }))
      ask.failed.add(peer);
  }

  protected take(ask: Ask, peer: number, answer: AskAnswer): void {
    if (this.ask !== ask || ask.answers.has(peer)) return;
    ask.time.heard(peer);
    if (answer.vote === 'no') return this.events.lost(answer.promised);
    if (answer.vote === 'lacks' && this.wasAskedWhole(peer)) this.fetchBases(ask, peer, answer.changes!);
    else if (answer.vote === 'lacks') this.askWhole(ask, peer);
    else if (answer.vote === 'yes') {
      ask.failed.delete(peer);
      if (answer.dots === undefined) ask.answers.set(peer, answer);
      else this.takeDots(ask, peer, answer, answer.dots);
    } else ask.failed.add(peer);
    this.mayEnd(ask);
  }

  private takeDots(ask: Ask, peer: number, answer: AskAnswer, dots: NonNullable<AskAnswer['dots']>): void {
    const records = [...answer.records];
    const behind: RecordEntry[] = [];
    for (const [index, told] of dots) {
      const entry = ask.entries[index];
      // Ours stands for theirs. It is merged again at the end, since a group commit may fail meanwhile.
      if (hasAllOf(entry.record ?? NO_DOTS, told)) records[index] = entry.record;
      else behind.push(entry);
    }
    if (behind.length === 0) ask.answers.set(peer, { ...answer, records });
    else if (!this.fetching.has(peer)) this.catchUp(ask, peer, behind);
  }

  private catchUp(ask: Ask, peer: number, entries: readonly RecordEntry[]): void {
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

  /** The replica was asked for whole records. It tells of huge ones as briefly as before. */
  private wasAskedWhole(peer: number): boolean {
    return (this.fetches.get(peer) ?? 0) > MAX_FETCHES;
  }

  private fetchBases(ask: Ask, peer: number, changes: readonly EncodedProposal[]): void {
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

  private fetched(ask: Ask, peer: number): void {
    this.fetching.delete(peer);
    this.send(ask, peer);
    this.mayEnd(ask);
  }

  private askWhole(ask: Ask, peer: number): void {
    // Late copies of the brief answer must not bring the whole one again.
    if (this.wasAskedWhole(peer)) return;
    this.fetches.set(peer, MAX_FETCHES + 1);
    this.send(ask, peer);
  }

  private mayEnd(ask: Ask): void {
    if (this.ask !== ask) return;
    const { topology, store, requestTimeout } = this.world;
    const needed = topology().majorityOf(this.slot);
    if (ask.time.hasMajority) {
      const { lasted } = ask.time;
      const { slot } = this;
      if (ask.patient && lasted < PATIENT_MS && isAwaited(topology(), slot, ask)) return;
      const isUntold =
        lasted < Math.min(SOUND_MS, requestTimeout() / 2) &&
        ask.entries.some((_, i) => tellersOf(ask, i) < needed);
      if (isUntold && awaited(topology(), slot, ask).length > 0) return;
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

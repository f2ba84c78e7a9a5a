import type { RecordEntry } from '../../storage/records/index.js';
import { type Ballot, NO_BALLOT } from './ballot.js';
import type { LeaderWorld } from './leader-world.js';
import type { AskAnswer } from './register-wire.js';
import { otherReplicas, RoundTime } from './round-time.js';
import { type Ask, awaited, isAwaited, isHopeless, tellersOf } from './rounds.js';
import type { Task } from './task.js';

/** A patient question waits so long for those that no majority needs, ms. */
const PATIENT_MS = 50;
/** Where a record is damaged another replica is waited for so long, ms, before its key is given up. */
const SOUND_MS = 1000;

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
  answered(peer: number, id: number, answer: AskAnswer): void;
}

/** A leader's question to the replicas of its slot, one at a time: do you promise this ballot, and what do you hold of these keys? */
export class PreparePhase implements Question {
  private ask: Ask | null = null;

  constructor(
    readonly slot: number,
    private readonly world: LeaderWorld,
    private readonly events: PrepareEvents,
  ) {}

  get busy(): boolean {
    return this.ask !== null;
  }

  /** The keys of the present question, so that its answers can be read. */
  get entries(): readonly RecordEntry[] {
    return this.ask?.entries ?? [];
  }

  /** `tasks`: who waits now. `patient`: see `Ask`. */
  start(ballot: Ballot, entries: readonly RecordEntry[], tasks: readonly Task[], patient: boolean): void {
    const { world, slot } = this;
    const answers = new Map<number, AskAnswer>();
    const failed = new Set<number>();
    const ask: Ask = {
      id: this.events.takeId(),
      ballot,
      entries,
      own: entries.map(({ record }) => record ?? null),
      tasks,
      answers,
      failed,
      time: new RoundTime(world, slot, answers, failed),
      patient,
    };
    // They must stay what the cache knows by these keys while they are asked for.
    for (const entry of entries) entry.pins++;
    this.ask = ask;
    world.acceptor.prepare(slot, ballot, (vote) => {
      const proposals = world.acceptor.held.of(slot).map(({ proposal }) => proposal);
      this.take(ask, world.self(), { ...vote, proposals, records: [] });
    });
    if (this.ask !== ask) return;
    for (const peer of otherReplicas(world.topology(), slot)) this.send(ask, peer);
    this.mayEnd(ask);
  }

  answered(peer: number, id: number, answer: AskAnswer): void {
    if (this.ask?.id === id) this.take(this.ask, peer, answer);
  }

  peerDown(peer: number): void {
    const { ask } = this;
    if (ask === null) return;
    ask.time.peerDown(peer);
    if (ask.answers.has(peer)) return;
    ask.failed.add(peer);
    this.mayEnd(ask);
  }

  /** Some times a second: what was not answered for a while is asked again, or done without. */
  tick(now: number): void {
    const { ask } = this;
    if (ask === null) return;
    if (!ask.time.tick(now)) return this.events.lost(NO_BALLOT);
    this.mayEnd(ask);
    if (this.ask === ask) for (const peer of ask.time.again(now)) this.send(ask, peer);
  }

  drop(): void {
    if (this.ask !== null) this.release(this.ask);
  }

  private send(ask: Ask, peer: number): void {
    const { id, ballot, entries, own } = ask;
    // When it is sent again our records may be others: "the same as yours" is to mean one thing.
    const held = entries.map(({ db, key }, i) => ({ db, key, record: own[i] }));
    if (!this.world.sendPrepare(peer, id, this.slot, ballot, held)) ask.failed.add(peer);
  }

  private take(ask: Ask, peer: number, answer: AskAnswer): void {
    if (this.ask !== ask || ask.answers.has(peer)) return;
    if (!ask.time.admits(peer)) return this.events.lost(NO_BALLOT);
    if (answer.vote === 'no') return this.events.lost(answer.promised);
    if (answer.vote === 'yes') {
      ask.failed.delete(peer);
      ask.answers.set(peer, answer);
    } else ask.failed.add(peer);
    this.mayEnd(ask);
  }

  private mayEnd(ask: Ask): void {
    if (this.ask !== ask) return;
    const { topology, self, store, requestTimeout } = this.world;
    const needed = topology().majorityOf(this.slot);
    if (ask.answers.size >= needed && ask.answers.has(self())) {
      const { lasted } = ask.time;
      const { slot } = this;
      if (ask.patient && lasted < PATIENT_MS && isAwaited(topology(), slot, ask)) return;
      const isUntold =
        lasted < Math.min(SOUND_MS, requestTimeout() / 2) &&
        ask.entries.some((_, i) => tellersOf(ask, i) < needed);
      if (isUntold && awaited(topology(), slot, ask).length > 0) return;
      for (const entry of ask.entries) entry.pins++;
      this.release(ask);
      this.events.ended(ask);
      for (const entry of ask.entries) store.unpin(entry);
    } else if (isHopeless(topology(), this.slot, ask.failed)) {
      this.release(ask);
      this.events.hopeless(ask.answers.size, needed);
    }
  }

  private release(ask: Ask): void {
    this.ask = null;
    this.world.over(ask.id);
    for (const entry of ask.entries) this.world.store.unpin(entry);
  }
}

import { isLarge, largeSiblings, type RecordEntry } from '../../../storage/records/index.js';
import {
  hasOneWriter,
  type KeyRecord,
  NEVER_WRITTEN,
  payloadBytes,
  STRING,
  seenOf,
  TOMBSTONE,
  visible,
} from '../../../storage/values/index.js';
import { canBuildOn, isHuge, type Operation } from '../../replication/index.js';
import { ClusterLevel } from '../../ring/index.js';
import { Effect, Failure, MAX_WAIT_MS, type StepId } from '../../rpc/index.js';
import { highestHlc, supersede, witnessed } from '../../versions/index.js';
import { Journal, NOT_KEPT } from '../journal.js';
import { bytesToSend, type ProposalKey } from '../proposal.js';
import { isInOrder, pinAdded, type Task } from '../task.js';
import { answerKey, type JournalEntries } from './internal-keys.js';
import type { LeaderWorld } from './leader-world.js';
import { familyOf, Moves } from './moves.js';

export interface BatchWorld extends LeaderWorld {
  /** Runs the operation; its writes go to the batch. */
  runs(batch: Batch, operation: Operation): void;
}

/** What a batch needs of its leader. */
export interface BatchState {
  /** By their names. They are ahead of their keys by steps that have changed nothing. */
  readonly journals: Map<number, Journal>;
  /** The keys of the journals that the batch's steps name, pinned and known. */
  readonly journalEntries: JournalEntries;
  /** Whether the entry holds what there is of its key, under the lease. */
  knows(entry: RecordEntry): boolean;
  /** The task has run, lacked something, and left no trace. It keeps its place. */
  lacks(task: Task): void;
}

export const GIVEN_UP = Failure.of('NOQUORUM the node that sent it waits no longer', Effect.InDoubt);
export const TOO_FAR_AHEAD =
  "the key's newest version is further ahead of this node's clock than max-clock-drift";
/** What one proposal carries, about, in bytes: operations behind it go in the next round. */
export const PROPOSAL_BYTES = 1 << 20;
/** A key of a proposal beside its name and its payloads, about: dots, context, lengths. */
const PROPOSAL_KEY_BYTES = 100;
/** Operations behind this time go in the next round, ms: a node that keeps its peers waiting for longer counts as slow. */
export const BATCH_MS = 20;
/** A frame between nodes is a little longer: a value of the largest size still fits. */
export const MAX_PROPOSAL_BYTES = 516 * (1 << 20);
/** A long answer leaves this much of a proposal for the journals and the head. */
const JOURNALS_BYTES = 3 << 20;
/** Numbers in the context of a record that is written once more: half of what the format has room for, and too many by far. */
const MAX_CONTEXT = 1 << 16;

/**
 * Operations that run one after the other on the records a leader holds, each on what those before it have made. Nothing they write is seen
 * by anybody else before the round that proposes it is over.
 */
export abstract class Batch {
  /** What the round has to propose. */
  written = new Map<RecordEntry, ProposalKey>();
  /** Whose outcome is that of the round; with nothing written they can be told at once. */
  readonly waiting: Task[] = [];
  /** They changed nothing and are to run again on what a majority has confirmed, or have not had their turn. */
  readonly again: Task[] = [];
  protected bytes = 0;
  /** By `Clock.elapsed`. */
  protected readonly begunMs: number;
  private isDry = false;
  private moves: Moves | undefined;
  private running: { task: Task; wrote: boolean } | undefined;

  constructor(
    protected readonly world: BatchWorld,
    protected readonly tasks: readonly Task[],
    protected readonly state: BatchState,
  ) {
    this.begunMs = world.elapsedMs();
  }

  /** It cannot be proposed: no message carries so much. */
  get isTooLarge(): boolean {
    return this.bytes > MAX_PROPOSAL_BYTES;
  }

  /** Whether a message would still carry the proposal with these records in it. */
  protected hasRoomFor(entries: Iterable<RecordEntry>): boolean {
    let { bytes } = this;
    for (const { key, record } of entries)
      bytes += PROPOSAL_KEY_BYTES + key.length + (record ? payloadBytes(record) : 0);
    return bytes <= MAX_PROPOSAL_BYTES;
  }

  abstract run(): void;

  /** Proposes a string for a key that no operation names; null deletes the key. */
  put(entry: RecordEntry, payload: string | null, expireAt = 0): void {
    const { names, now, store } = this.world;
    const { db, key, record: before = null } = entry;
    const writer = names.of(db, key);
    const hlc = this.world.hlc.next(now(), highestHlc(before));
    const type = payload === null ? TOMBSTONE : STRING;
    const record = supersede(before, writer, hlc, type, payload ?? '', expireAt, store.writers);
    this.propose(entry, record, writer, hlc);
  }

  /** Proposes the journals that have changed. */
  writeJournals(): void {
    for (const [name, journal] of this.state.journals) {
      const entry = this.state.journalEntries.get(name);
      if (entry === undefined || !journal.isChanged) continue;
      this.writeLongAnswers(journal, entry);
      for (const number of journal.obsolete.splice(0)) {
        // An answer that has left the cache is not worth a read. It expires.
        const answer = this.world.store.peek(entry.db, answerKey(entry, number));
        if (answer?.record != null) this.put(answer, null);
      }
      this.put(entry, journal.save(), this.journalExpiry);
    }
  }

  /** A step is sent again for `MAX_WAIT_MS`, and its last try may wait as long again. */
  private get journalExpiry(): number {
    return this.world.now() + 2 * (MAX_WAIT_MS + this.world.requestTimeout());
  }

  /** Notes the answer of a step that has run. A long answer counts towards the size of the batch at once. */
  protected noteAnswer({ request, isWrite }: Operation, journal: Journal, wrote: boolean): void {
    const { id } = request.step!;
    const answer = request.wholeAnswer!();
    if (answer === null) return;
    journal.note(id, answer, wrote, isWrite);
    if (journal.hasLongAnswers) this.writeLongAnswers(journal, this.state.journalEntries.get(id.journal)!);
  }

  /** No replica is asked for these keys: if a proposal with one of them had been chosen, the journal would say so. */
  private writeLongAnswers(journal: Journal, journalEntry: RecordEntry): void {
    journal.moveLongAnswers((number, answer) => {
      const { store, topology } = this.world;
      if (topology().clusterLevel < ClusterLevel.LongAnswers) return false;
      if (this.bytes + answer.length + JOURNALS_BYTES > MAX_PROPOSAL_BYTES) return false;
      const entry = store.pin(journalEntry.db, journalEntry.slot, answerKey(journalEntry, number));
      this.put(entry, answer, this.journalExpiry);
      store.unpin(entry);
      return true;
    });
  }

  /** The answer that is in a key of its own; undefined: the leader has not fetched that key for this batch. */
  protected longAnswerOf({ journal, number }: StepId): string | undefined {
    const { journalEntries } = this.state;
    const entry = journalEntries.get(answerKey(journalEntries.get(journal)!, number));
    return entry && (visible(this.view(entry), 0, this.world.store.writers)?.payload ?? NOT_KEPT);
  }

  /** The operation that runs has made a new record, of one version of its own above all others. */
  write(index: number, record: KeyRecord): void {
    const { task } = this.running!;
    const { db, key } = task.entries[index];
    const writer = this.world.names.of(db, key);
    this.propose(task.entries[index], record, writer, seenOf(record, writer));
    task.operation.places[index].found = record;
    this.running!.wrote = true;
  }

  /** The operation that runs turns out to need one more key. False: other replicas would have to be asked for it first. */
  reach(db: number, slot: number, key: string): boolean {
    const { operation, entries } = this.running!.task;
    if (slot !== entries[0].slot && !this.world.topology().unsharded) return false;
    const entry = this.world.store.pin(db, slot, key);
    if (!(this.isDry || this.state.knows(entry)) || this.hindrance(operation, [entry]) !== null) {
      this.world.store.unpin(entry);
      return false;
    }
    entries.push(entry);
    operation.addKey(db, slot, key).found = this.view(entry);
    return true;
  }

  /**
   * Finds out which keys these tasks will reach, until `untilMs`. They run behind the batch, leave no trace in it, and take a key that is not known for
   * what this node has at hand. Otherwise scripts that each make a new key would take a round each.
   */
  protected dryRun(tasks: readonly Task[], untilMs: number): void {
    const { written, bytes } = this;
    this.written = new Map(written);
    this.isDry = true;
    for (const task of tasks) {
      const { operation } = task;
      if (this.world.elapsedMs() > untilMs) break;
      if (operation.request.mayRunDry !== true || task.isHeld || this.refusal(task) !== null) continue;
      this.runOne(task);
      pinAdded(task, this.world.store);
    }
    this.isDry = false;
    this.written = written;
    this.bytes = bytes;
  }

  protected journalOf({ journal: name }: StepId): Journal {
    const { journals, journalEntries } = this.state;
    let journal = journals.get(name);
    if (journal === undefined) {
      const { record } = journalEntries.get(name)!;
      journal = new Journal(visible(record ?? null, 0, this.world.store.writers)?.payload);
      journals.set(name, journal);
    }
    journal.usedMs = this.begunMs;
    return journal;
  }

  protected runOne(task: Task): boolean {
    const { operation, entries } = task;
    for (let i = 0; i < entries.length; i++) {
      operation.places[i].entry = undefined;
      operation.places[i].found = this.view(entries[i]);
    }
    operation.wrote = false;
    const isOfSlot = operation.request.step?.id.isOfSlot === true && isInOrder(task);
    operation.isAhead = isOfSlot && (this.written.size > 0 || this.isDry);
    task.decided = false;
    this.running = { task, wrote: false };
    this.world.runs(this, operation);
    const { wrote } = this.running;
    this.running = undefined;
    return wrote;
  }

  protected propose(entry: RecordEntry, record: KeyRecord, writer: number, hlc: number): void {
    const { db, key, record: own = null } = entry;
    const isChange = isHuge(record)
      ? own !== null && canBuildOn(own, record)
      : isLarge(record) && isLarge(own);
    this.add(entry, { db, key, record, writer, hlc, base: isChange ? own! : undefined, entry });
    if (!this.isDry && (isLarge(record) || largeSiblings(own) !== undefined)) this.findMoves(entry, record);
  }

  private findMoves(entry: RecordEntry, record: KeyRecord): void {
    this.moves ??= new Moves();
    for (const { source, target, family } of this.moves.written(entry, record)) {
      const proposed = this.written.get(target)!;
      if (familyOf(proposed.record) === family)
        this.add(target, { ...proposed, base: source.record!, source });
    }
  }

  private add(entry: RecordEntry, proposalKey: ProposalKey): void {
    const before = this.written.get(entry);
    this.written.set(entry, proposalKey);
    this.bytes +=
      bytesToSend(proposalKey) +
      (before === undefined ? PROPOSAL_KEY_BYTES + entry.key.length : -bytesToSend(before));
  }

  /**
   * What an operation has read goes with what it has written, as if written anew: a version of nothing in its context. So nobody changes
   * it later without having seen this proposal, and an orphan that rests on what is long gone is known for one.
   */
  protected touch(entry: RecordEntry): void {
    const { names, hlc, now, store } = this.world;
    const { db, key } = entry;
    const writer = names.of(db, key);
    const record = entry.record ?? null;
    const reading = hlc.next(now(), highestHlc(record));
    const touched =
      record === null
        ? supersede(null, writer, reading, TOMBSTONE, NEVER_WRITTEN, 0, store.writers)
        : witnessed(record, writer, reading, store.writers);
    this.propose(entry, touched, writer, reading);
  }

  protected refusal({ operation, entries }: Task): Failure | null {
    const reason = this.hindrance(operation, entries);
    if (reason === null) return null;
    return Failure.of(`NOQUORUM ${reason}`, operation.isWrite ? Effect.NotApplied : Effect.NothingRead);
  }

  private hindrance({ deadline }: Operation, entries: readonly RecordEntry[]): string | null {
    const { world } = this;
    if (deadline <= world.elapsedMs() && deadline <= world.progress.cutoff())
      return 'its turn did not come in time';
    const now = world.now();
    for (const { record } of entries) {
      if (record == null) continue;
      if (!hasOneWriter(record) && record.context.length >= MAX_CONTEXT)
        return 'the key has been written under too many names';
      if (!world.hlc.observe(highestHlc(record), now)) return TOO_FAR_AHEAD;
    }
    return null;
  }

  private view(entry: RecordEntry): KeyRecord | null {
    return this.written.get(entry)?.record ?? entry.record ?? null;
  }
}

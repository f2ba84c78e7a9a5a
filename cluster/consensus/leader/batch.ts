import { assert } from '../../../storage/invariants.js';
import { isSoleLargeValue, largeSiblings, type RecordCacheEntry } from '../../../storage/records/index.js';
import {
  type KeyRecord,
  NON_HIDING_TOMBSTONE_PAYLOAD,
  recordPayloadBytes,
  STRING,
  seenHlcInRecord,
  TOMBSTONE,
  visibleVersion,
} from '../../../storage/values/index.js';
import {
  hasBaseVersionForChange,
  hasLargeValue,
  isHugeRecord,
  mayResembleBaseRecord,
  type Operation,
  WriteOverlay,
} from '../../replication/index.js';
import { UNSHARDED_CLUSTER_SHARD } from '../../ring/index.js';
import {
  type ExactlyOnceRequestId,
  FailureEffect,
  RequestFailure,
  tooFewReachableError,
} from '../../rpc/index.js';
import type { TransactionPartQueue } from '../../transactions/index.js';
import {
  addDotToContext,
  contextDominates,
  FlushMarks,
  highestHlc,
  mergeRecords,
  supersedeAllVersions,
} from '../../versions/index.js';
import { hasChosenRecord } from '../acceptor/pending.js';
import { estimateProposedKeyBytes, type ProposedKeyWrite } from '../proposal.js';
import { WRITE_LACKS_ROOM_FAILURE, WRITE_TOO_LARGE_FAILURE } from '../refusals.js';
import { REPLY_NOT_KEPT_MARKER, ReplyLog, replyLogLifeMs } from '../reply-log.js';
import { hasUnseenPaxosVersion } from '../serial-names.js';
import { isOrderedExactlyOnceTask, notAppliedFailure, type Task } from '../task.js';
import { longReplyKey, type ReplyLogEntries } from './internal-keys.js';
import { addUndeclaredKeyToTask, whyLeaderRefusesKey } from './key-reach.js';
import type { LeaderWorld } from './leader-world.js';
import { LargeValueRenameTracker, largeCollectionLineageOf } from './moves.js';
import { endTimedOutTask } from './waiting.js';

export interface LeaderBatchWorld extends LeaderWorld {
  /** Runs the operation, and collects its writes in the batch. */
  runs(batch: Batch, operation: Operation): void;
}

/** The leader's state that a batch uses. */
export interface LeaderBatchState {
  /** The number of the leader's register. */
  readonly register: number;
  /**
   * The reply logs in memory, by id. The leader of a shard keeps them between batches, including
   * replies that are not saved in their keys. In a slot's own register, each batch starts with none.
   */
  readonly replyLogs: Map<number, ReplyLog>;
  /** The pinned, up-to-date cache entries of the reply logs that the batch's steps use. */
  readonly replyLogEntries: ReplyLogEntries;
  /** The shard's queue of parts, in a cluster with several shards. */
  readonly parts?: TransactionPartQueue | undefined;
  /** Whether the entry is known to hold the key's latest record under the current tenure. */
  knows(entry: RecordCacheEntry): boolean;
  /** Whether a suspended run holds one of the keys, so that the task must wait. */
  isBlocked(task: Task, entries: readonly RecordCacheEntry[]): boolean;
  /**
   * Reports that the task's run was suspended, or needed something that must be fetched first. The run has
   * had no effect, and the task keeps its place in the queue.
   */
  lacks(task: Task): void;
}

export const SENDER_GAVE_UP_FAILURE = RequestFailure.of(
  'NOQUORUM the node that forwarded the command gave up on this attempt, after a timeout or a failover',
  FailureEffect.InDoubt,
);
/**
 * The target size of a proposal, in bytes. Once it is reached, further operations wait for the next round.
 * Unsharded rounds of twice the size save no CPU.
 */
export const TARGET_PROPOSAL_BYTES = 1 << 20;
/** The estimated overhead of one key in a proposal (dots, context and lengths), in bytes. */
const PROPOSAL_KEY_BYTES = 100;
/**
 * How long a `ShardBatch` normally runs before further operations wait for the next round, in ms. A node
 * that keeps its peers waiting longer counts as slow.
 */
export const LEADER_BATCH_BUDGET_MS = 20;
/**
 * The largest proposal, in bytes. It fits into a frame between nodes, and has room for a value of the largest
 * size.
 */
export const MAX_PROPOSAL_BYTES = 516 * (1 << 20);
/**
 * Bytes of a proposal that long replies must leave free for internal keys: the reply logs, and the key that
 * links proposals (`chain.ts`).
 */
const REPLY_LOGS_BYTES = 3 << 20;
/** A part of a transaction across shards is written twice: when it is stored, and when it runs. */
const PART_WRITES = 2;

const holdsLargeValue = ({ record }: RecordCacheEntry): boolean => hasLargeValue(record);

/**
 * The operations of one round. They run in sequence on the leader's records, and each sees the writes of the
 * earlier ones. Those writes are invisible outside the batch until the round is chosen.
 */
export abstract class Batch {
  /** The records that the batch has written, which the round will propose. */
  written = new WriteOverlay<ProposedKeyWrite>();
  /** Tasks that have run, or found their reply in a reply log, and wait to be answered. */
  readonly waiting: Task[] = [];
  /**
   * Tasks that return to the queue. They have not had their turn, must wait for data or for an earlier step,
   * or must run again on records that a majority has confirmed.
   */
  readonly again: Task[] = [];
  /** True if a task has been put back until earlier long replies have been sent. It asks again each tick. */
  lacksRoom = false;
  protected bytes = 0;
  /** The time (`Clock.elapsed`) at which the batch began. */
  readonly begunMs: number;
  private moves: LargeValueRenameTracker | undefined;
  /** A task whose writes need more free space than a majority of the replicas has. */
  private outgrowsDisks: Task | undefined;
  private running: { task: Task; wrote: boolean } | undefined;

  constructor(
    protected readonly world: LeaderBatchWorld,
    protected readonly tasks: readonly Task[],
    protected readonly state: LeaderBatchState,
  ) {
    this.begunMs = world.elapsedMs();
  }

  /**
   * Whether the proposal is too large for a message between nodes, or for the free space of a majority. It
   * could then be neither chosen nor dropped, and would block the register.
   */
  get isTooLarge(): boolean {
    return this.bytes > MAX_PROPOSAL_BYTES || this.outgrowsDisksAt >= 0;
  }

  private get outgrowsDisksAt(): number {
    return this.outgrowsDisks === undefined ? -1 : this.waiting.indexOf(this.outgrowsDisks);
  }

  /** Fails the task that has made the batch too large. The others stay in `waiting`. */
  refuseOversized(): void {
    const { outgrowsDisksAt: at, waiting, world } = this;
    if (at < 0) world.end(waiting.pop()!, WRITE_TOO_LARGE_FAILURE);
    else world.end(waiting.splice(at, 1)[0], WRITE_LACKS_ROOM_FAILURE);
  }

  /**
   * Notes the task if the disks lack room for its writes. `addedBytes` is only the growth of its keys, so the
   * size of its arguments stands in for the elements that it replaces.
   */
  private checkDisks(task: Task, addedBytes: number): void {
    const { partStep, argumentBytes = 0 } = task.operation.request;
    // A transaction across shards can be refused only while it stores its parts, not when they run.
    if (partStep !== undefined && partStep.kind !== 'store') return;
    const bytes = Math.max(addedBytes, argumentBytes) * (partStep === undefined ? 1 : PART_WRITES);
    if (!this.world.fitsDisks(this.state.register, bytes)) this.outgrowsDisks = task;
  }

  /** Whether the proposal would still fit into a message with these records added. */
  protected hasRoomFor(entries: Iterable<RecordCacheEntry>): boolean {
    let { bytes } = this;
    for (const { key, record } of entries)
      bytes += PROPOSAL_KEY_BYTES + key.length + (record ? recordPayloadBytes(record) : 0);
    return bytes <= MAX_PROPOSAL_BYTES;
  }

  /** The flush marks behind this batch, as the chain key stores them. */
  get marksText(): string {
    const { own } = this.world.marks;
    if (this.written.marks === undefined) return own.text;
    const marks = new FlushMarks(own.all.length, own.all);
    marks.raise(this.written.marks.all);
    return marks.text;
  }

  abstract run(): void;

  /** Adds a write of an internal string key to the proposal. A null payload deletes the key. */
  put(entry: RecordCacheEntry, payload: string | null, expireAt = 0): void {
    const { names, now, store } = this.world;
    const { db, key, record: before = null } = entry;
    const writer = names.of(db, key);
    const hlc = this.world.hlc.next(now(), highestHlc(before));
    const type = payload === null ? TOMBSTONE : STRING;
    const record = supersedeAllVersions(before, writer, hlc, type, payload ?? '', expireAt, store.writers);
    this.propose(entry, record, writer, hlc);
  }

  /** Adds the reply logs that have changed to the proposal. */
  writeReplyLogs(): void {
    for (const [name, replyLog] of this.state.replyLogs) {
      const entry = this.state.replyLogEntries.get(name);
      if (entry === undefined || !replyLog.isChanged) continue;
      this.writeLongAnswers(replyLog, entry);
      for (const number of replyLog.obsolete.splice(0)) {
        // Delete an obsolete reply only if it is cached. Otherwise it is not worth a disk read, and is left
        // to expire.
        const answer = this.world.store.peek(entry.db, longReplyKey(entry, number));
        if (answer?.record != null) this.put(answer, null);
      }
      this.put(entry, replyLog.save(), this.replyLogExpiry);
    }
  }

  /** When a reply log written in this batch expires, in Unix ms. */
  private get replyLogExpiry(): number {
    return this.world.now() + replyLogLifeMs(this.world.requestTimeout());
  }

  /**
   * Adds the reply of a step that has run to its reply log. A long reply counts towards the size of the batch
   * at once.
   */
  protected noteAnswer({ request, isWrite }: Operation, replyLog: ReplyLog, wrote: boolean): void {
    const { id, logged } = request.step!;
    const answer = request.wholeAnswer!();
    if (id.isRetry) request.step!.isReplyFinal = isWrite && answer !== null;
    if (answer === null) return;
    replyLog.note(id, wrote && logged !== undefined ? logged(answer) : answer, wrote, isWrite);
    if (replyLog.hasLongAnswers)
      this.writeLongAnswers(replyLog, this.state.replyLogEntries.get(id.replyLog)!);
  }

  /**
   * Moves long replies to separate keys. These keys need not be read from other replicas first: had a
   * proposal with one of them been chosen, the reply log would show it.
   */
  private writeLongAnswers(replyLog: ReplyLog, replyLogEntry: RecordCacheEntry): void {
    replyLog.moveLongAnswers((number, answer) => {
      const { store } = this.world;
      if (this.bytes + answer.length + REPLY_LOGS_BYTES > MAX_PROPOSAL_BYTES) return false;
      if (!this.world.fitsDisks(this.state.register, answer.length)) return false;
      const entry = store.pin(replyLogEntry.db, replyLogEntry.slot, longReplyKey(replyLogEntry, number));
      this.put(entry, answer, this.replyLogExpiry);
      store.unpin(entry);
      return true;
    });
  }

  /**
   * Returns a step's long reply from its separate key, or `REPLY_NOT_KEPT_MARKER` if that key is empty.
   * Returns undefined if the leader has not fetched the key for this batch.
   */
  protected longAnswerOf({ replyLog, number }: ExactlyOnceRequestId): string | undefined {
    const { replyLogEntries } = this.state;
    const entry = replyLogEntries.get(longReplyKey(replyLogEntries.get(replyLog)!, number));
    return (
      entry &&
      (visibleVersion(this.view(entry), 0, this.world.store.writers)?.payload ?? REPLY_NOT_KEPT_MARKER)
    );
  }

  /**
   * Adds a record that the running operation has written to the proposal. The record has one new version,
   * which is newer than all others.
   */
  write(index: number, written: KeyRecord): void {
    const { operation, entries } = this.running!.task;
    const entry = entries[index];
    const writer = this.world.names.of(entry.db, entry.key);
    const record = operation.suspension === null ? written : this.withPlainWrites(entry, written);
    this.propose(entry, record, writer, seenHlcInRecord(record, writer));
    operation.places[index].found = record;
    this.running!.wrote = true;
  }

  /** Adds, as siblings, the plain writes that other nodes have made while a suspended run held the key. */
  private withPlainWrites(entry: RecordCacheEntry, record: KeyRecord): KeyRecord {
    const own = this.view(entry);
    if (own === null || contextDominates(record.context, own.context)) return record;
    return mergeRecords(record, own, this.world.store.writers);
  }

  /**
   * Adds a key that the running operation turns out to need. Returns false if the key cannot be used yet, for
   * example because it must first be read from other replicas.
   */
  reach(db: number, slot: number, key: string): boolean {
    const { state } = this;
    const { task } = this.running!;
    return addUndeclaredKeyToTask(task, this.world, db, slot, key, (entry) =>
      state.knows(entry) && !state.isBlocked(task, [entry]) ? this.view(entry) : undefined,
    );
  }

  /**
   * Call before a task runs whose suspended run has finished. Discards that run unless its keys are as it has
   * read them.
   */
  protected checkSuspension({ operation, entries }: Task): void {
    const { store } = this.world;
    const isChanged = (entry: RecordCacheEntry, i: number): boolean => {
      const [read, own] = [operation.places[i].found, this.view(entry)];
      if (own === read || own === null) return false;
      // Only a Paxos write to a key that the suspended script has read forces a new run. A plain write is
      // kept as a sibling (`withPlainWrites`).
      return hasUnseenPaxosVersion(
        own.context,
        read?.context ?? [],
        store.writers,
        store.flushedUpTo(entry.db),
      );
    };
    if (operation.suspension !== null && (!operation.suspension.isIntact || entries.some(isChanged)))
      operation.endSuspension();
  }

  protected replyLogOf({ replyLog: name }: ExactlyOnceRequestId): ReplyLog {
    const { replyLogs, replyLogEntries } = this.state;
    let replyLog = replyLogs.get(name);
    if (replyLog === undefined) {
      const { record } = replyLogEntries.get(name)!;
      replyLog = new ReplyLog(visibleVersion(record ?? null, 0, this.world.store.writers)?.payload);
      replyLogs.set(name, replyLog);
    }
    replyLog.usedMs = this.begunMs;
    return replyLog;
  }

  /**
   * Whether the task may build a long reply, and must wait until earlier ones have been sent. A task that has
   * run before does not wait, because the tasks behind it may hold the room.
   */
  protected waitsForRoom({ operation, entries, hasRun }: Task): boolean {
    const { request, suspension } = operation;
    if (hasRun || suspension !== null) return false;
    const waits = this.world.replyRoom.holdsBackInRegister(request, entries.some(holdsLargeValue));
    this.lacksRoom ||= waits;
    return waits;
  }

  protected runOne(task: Task): boolean {
    const { operation, entries } = task;
    assert(task.undecided === null, 'a write does not run again while its proposal may be chosen');
    if (operation.suspension === null)
      for (let i = 0; i < entries.length; i++) operation.places[i].take(entries[i], this.view(entries[i]));
    operation.wrote = false;
    const isOfSlot = operation.request.step?.id.isOfSlot === true && isOrderedExactlyOnceTask(task);
    operation.isAhead = isOfSlot && this.written.size > 0;
    operation.earlierWrites = this.written;
    task.decided = false;
    const { parts } = this.state;
    const changes = parts?.changes;
    operation.parts = parts;
    this.running = { task, wrote: false };
    const bytesBefore = this.bytes;
    this.execute(task);
    if (this.running.wrote) this.checkDisks(task, this.bytes - bytesBefore);
    task.hasRun ||= operation.obtain === null;
    if (task.hasRun) this.world.replyRoom.ran(operation);
    const wrote = this.running.wrote || parts?.changes !== changes;
    this.running = undefined;
    const { committedSeq } = this.world.store;
    // The task may have read a plain write that is not committed yet. A crash could undo that write, so the
    // reply waits for its commit (`endTask`).
    task.sawUnlogged =
      !wrote && entries.some((entry) => entry.dirtySeq > committedSeq && !hasChosenRecord(entry));
    return wrote;
  }

  protected execute({ operation }: Task): void {
    this.world.runs(this, operation);
  }

  protected propose(entry: RecordCacheEntry, record: KeyRecord, writer: number, hlc: number): void {
    const { db, key } = entry;
    const own = this.written.admit(db, entry.record ?? null);
    // Ballots order only the proposals of one register. Another shard's leader would not see this write in
    // time, and both could answer from the same old record. `refusal` and `addUndeclaredKeyToTask` keep such
    // keys out.
    assert(this.isOwn(entry), 'a proposal holds only keys of its own shard');
    assert(hlc > seenHlcInRecord(own, writer), 'no dot is issued twice');
    // Propose either the whole record or only its change; both give the same record. A replica that lacks the
    // record to which a change applies does not vote for it.
    const isChange =
      (this.mayLeaveOutPayload && mayResembleBaseRecord(own, record)) ||
      (isHugeRecord(record)
        ? own !== null && hasBaseVersionForChange(own, record)
        : isSoleLargeValue(record) && isSoleLargeValue(own));
    this.add(entry, { db, key, record, writer, hlc, base: isChange ? own! : undefined, entry });
    if (isSoleLargeValue(record) || largeSiblings(own) !== undefined) this.findMoves(entry, record);
  }

  /** The length of a proposal paces the replicas, so only its first whole values are left out. */
  private get mayLeaveOutPayload(): boolean {
    return this.bytes < TARGET_PROPOSAL_BYTES;
  }

  private findMoves(entry: RecordCacheEntry, record: KeyRecord): void {
    this.moves ??= new LargeValueRenameTracker();
    for (const { source, target, family } of this.moves.written(entry, record)) {
      const proposed = this.written.read(target)!;
      if (largeCollectionLineageOf(proposed.record) === family)
        this.add(target, { ...proposed, base: source.record!, source });
    }
  }

  private add(entry: RecordCacheEntry, proposalKey: ProposedKeyWrite): void {
    const before = this.written.read(entry);
    this.written.write(entry, proposalKey);
    this.bytes +=
      estimateProposedKeyBytes(proposalKey) +
      (before === undefined ? PROPOSAL_KEY_BYTES + entry.key.length : -estimateProposedKeyBytes(before));
  }

  /**
   * Adds a key that was only read to the proposal, with a new dot in its context but no new value. Any later
   * write of the key then either has seen this proposal, or proves that the proposal, whose reads are stale,
   * can never be chosen.
   */
  protected touch(entry: RecordCacheEntry): void {
    const { names, hlc, now, store } = this.world;
    const { db, key } = entry;
    const writer = names.of(db, key);
    const record = entry.record ?? null;
    const reading = hlc.next(now(), highestHlc(record));
    // A missing key has no record to carry the dot. Its tombstone is marked, so that `WATCH` sees no change.
    const touched =
      record === null
        ? supersedeAllVersions(
            null,
            writer,
            reading,
            TOMBSTONE,
            NON_HIDING_TOMBSTONE_PAYLOAD,
            0,
            store.writers,
          )
        : addDotToContext(record, writer, reading, store.writers);
    this.propose(entry, touched, writer, reading);
  }

  protected refusal({ operation, entries }: Task): RequestFailure | null {
    const reason = this.refusalReason(operation, entries);
    if (reason === null) return this.unreachable(operation, entries[0]?.slot ?? UNSHARDED_CLUSTER_SHARD);
    return RequestFailure.of(
      `NOQUORUM ${reason}`,
      operation.isWrite ? FailureEffect.NotApplied : FailureEffect.NothingRead,
    );
  }

  /**
   * Returns an error if the operation's level needs more than a majority, and too few replicas are up for it.
   */
  private unreachable(operation: Operation, slot: number): RequestFailure | null {
    const needed = operation.neededInRegister;
    if (needed === 0) return null;
    const live = this.world.topology().liveReplicas(slot);
    if (live >= needed) return null;
    return notAppliedFailure(tooFewReachableError(live, needed), operation);
  }

  /** After a pause of the process, a batch may meet a late task before the leader's tick does. */
  protected refuse(task: Task, failure: RequestFailure): void {
    if (this.isLate(task.operation)) endTimedOutTask(this.world, task, failure);
    else this.world.end(task, failure);
  }

  private isLate({ deadline }: Operation): boolean {
    return deadline <= this.world.elapsedMs() && deadline <= this.world.progress.cutoff();
  }

  private refusalReason(operation: Operation, entries: readonly RecordCacheEntry[]): string | null {
    const { world } = this;
    if (this.isLate(operation))
      return 'the command timed out while it was queued on the node that coordinates its key: try again';
    const now = world.now();
    for (const entry of entries) {
      // `PaxosRegisters.begin` has checked only the declared keys. A script may have added one since.
      if (!this.isOwn(entry)) return 'the command needs a key of another shard: try again';
      const reason = whyLeaderRefusesKey(entry, world, now);
      if (reason !== null) return reason;
    }
    return null;
  }

  private isOwn({ slot }: RecordCacheEntry): boolean {
    const topology = this.world.topology();
    return topology.shardOf(slot) === topology.shardOf(this.state.register);
  }

  protected view(entry: RecordCacheEntry): KeyRecord | null {
    return this.written.admit(entry.db, this.written.read(entry)?.record ?? entry.record ?? null);
  }
}

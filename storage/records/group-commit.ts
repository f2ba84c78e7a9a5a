import type { CompletionCallback, StorageEngine, WriteBatch } from '../engine/index.js';
import {
  expiryTimesOf,
  isDeletedRecord,
  type KeyRecord,
  newestVersionOf,
  releaseBuffer,
  type Version,
  versionPayloadBytes,
  type WriterIdInternTable,
} from '../values/index.js';
import type { LargeValueStore } from './bodies.js';
import { LocalTransactionCommitGuard } from './commit/commit-guard.js';
import {
  canKeepExpiryIndexRow,
  isSingleRecordWithoutExpiry,
  versionWithOnlyKeyExpiry,
} from './commit/expiry-rules.js';
import { GroupCommitBypassWriter } from './commit/express-rows.js';
import { FolderFormatUpgrader } from './commit/folder-format.js';
import { RowsRetriedUntilCommitted } from './commit/owed-rows.js';
import { RecordRowWriter } from './commit/record-rows.js';
import type { GroupCommitHost, GroupCommitOptions } from './commit-host.js';
import type { DataKey } from './key-layout.js';
import { largeSiblings } from './large-records.js';
import type { RecordCacheEntry } from './record-cache.js';

/** One group commit, whose records are being added to its batch or written to the log. */
interface Commit {
  readonly seq: number;
  readonly batch: WriteBatch;
  readonly entries: readonly RecordCacheEntry[];
  /** The index of the next entry to add to the batch. */
  next: number;
  bytes: number;
  readonly rows: Row[];
  /** Deleted entries whose rows are removed without writing a tombstone. */
  readonly vanishing: RecordCacheEntry[];
  /** Callbacks that tell the bodies of large values, and the owed rows, whether the commit succeeded. */
  readonly onEnd: CompletionCallback[];
  /** Whether this commit syncs the log regardless of `syncMode`. */
  synced: boolean;
  /** If set, the commit fails with this error, without being written. */
  readonly abandoned: Error | null;
}

interface Row {
  readonly key: Buffer;
  readonly value: Buffer | null;
  /** Whether the commit owns the value, and drops it once it is in the batch. */
  readonly isGiven: boolean;
}

/**
 * A record that arrives encoded goes straight into the batch only up to this size. A longer one would be in
 * memory twice until it is written.
 */
const KEPT_ENCODED_BYTES = 256 * 1024;
/**
 * Writes made while `quiet` is set normally start no commit. They do once the gathered records exceed this
 * many bytes.
 */
const QUIET_BYTES = 1024 * 1024;
/** The estimated number of bytes that one change of a large collection writes. */
const CHANGE_BYTES = 256;
/** Writing a large value takes as long as writing so many more bytes, however little has changed. */
const BODY_WRITE_BYTES = 16 * 1024;
const EMPTY = Buffer.alloc(0);
const PROBE_ROW = Buffer.from('msync', 'latin1');

/**
 * Collects records and rows, and writes them to the engine as one batch at the end of an event-loop turn. The
 * next commit gathers meanwhile. One batch is written at a time, so an idle disk adds no delay and a busy one
 * gets larger batches. Several puts of one key in a commit make one row.
 *
 * A *quiet* put does not start a commit. It goes with the next commit that a caller waits for, or when
 * `hurry` is called. Meanwhile `express` rows pass it.
 *
 * Records are encoded when they are added to the batch, a bounded number of bytes per turn, so that many
 * large values do not block the event loop. If a record is overwritten meanwhile, its old state is added to
 * the batch first.
 */
export class GroupCommit {
  /** The sequence number of the commit that is gathering writes. */
  currentSeq = 1;
  /**
   * The sequence number of the commit that `putRow` adds to. That is the gathering commit, except during the
   * calls that add records to the previous commit's batch.
   */
  rowsSeq = 1;
  /** Every commit up to this sequence number is in the log, or has failed. */
  committedSeq = 0;
  /** The sequence number of the last commit that failed, or 0 if none has. */
  failedSeq = 0;
  /** The error of the last commit, or null if it succeeded. */
  writeError: Error | null = null;

  /**
   * While true, puts do not start a commit until more than `QUIET_BYTES` have gathered. They go with the next
   * commit that something else starts.
   */
  quiet = false;
  private readonly format: FolderFormatUpgrader;

  readonly express: GroupCommitBypassWriter;
  readonly owed = new RowsRetriedUntilCommitted((key, value) => this.putRow(key, value));
  readonly guard = new LocalTransactionCommitGuard(this);
  gathering: RecordCacheEntry[] = [];
  private gatheringRows: Row[] = [];
  private gatheringBytes = 0;
  private gatheringSynced = false;
  /**
   * Whether the gathering commit has been asked to start. It then starts as soon as the previous commit has
   * ended.
   */
  private hurried = false;
  /**
   * The gathering commit's batch, or null if it has none yet. It is created early for records that arrive
   * encoded, and for rows that must precede later puts.
   */
  private gatheringBatch: WriteBatch | null = null;
  /** The commit whose records are being added to its batch, or null. */
  private filling: Commit | null = null;
  private writing = false;
  /** The error with which the next commit fails, without being written. See `failDependents`. */
  private inherited: Error | null = null;
  private unsynced = false;
  /** The callbacks that wait for the latest sync, or null if none is running. */
  private syncing: CompletionCallback[] | null = null;
  private settledWaiters: { seq: number; run: CompletionCallback }[] = [];
  private readonly recordRows: RecordRowWriter;

  constructor(
    private readonly engine: StorageEngine,
    private readonly bodies: LargeValueStore,
    writers: WriterIdInternTable,
    private readonly host: GroupCommitHost,
    private readonly options: GroupCommitOptions,
    private readonly counters: Record<
      'commits' | 'committedRecords' | 'removedRecords' | 'failedCommits',
      number
    >,
  ) {
    this.format = new FolderFormatUpgrader(options.markRows, bodies);
    this.recordRows = new RecordRowWriter(writers, this.format, options);
    // A commit repeats a failed batch, so that there is one way to handle a failing disk.
    this.express = new GroupCommitBypassWriter(engine, (error) =>
      error === null ? host.plan() : this.start(),
    );
  }

  get idle(): boolean {
    return !this.busy && !this.gathers;
  }

  private get gathers(): boolean {
    return this.gathering.length > 0 || this.gatheringRows.length > 0 || this.gatheringBatch !== null;
  }

  /** Whether a commit's batch is being filled or written. */
  get busy(): boolean {
    return this.writing || this.filling !== null;
  }

  /**
   * The estimated bytes of the records that wait in the gathering commit or in the one being filled. Other
   * rows are not counted.
   */
  get pendingBytes(): number {
    return this.gatheringBytes + (this.filling?.bytes ?? 0);
  }

  /**
   * Must be called before the entry's record is replaced. If the old record belongs to the commit being
   * filled, this adds it to that commit's batch.
   */
  beforePut(entry: RecordCacheEntry): void {
    const { filling } = this;
    // A commit writes only a key's last record, so subtract the size of the replaced one. Changes of a large
    // collection add up instead.
    if (entry.dirtySeq === this.currentSeq && entry.body === null)
      this.gatheringBytes = Math.max(0, this.gatheringBytes - sizeOf(entry));
    if (filling === null || entry.dirtySeq !== filling.seq) return;
    this.rowsSeq = filling.seq;
    this.addToBatch(filling, entry);
    this.rowsSeq = this.currentSeq;
  }

  /**
   * Deletes the index rows of expiries that the new record no longer has. Call it before `add`. An expiry
   * that is only extended keeps its row if that is due within `EARLY_ROW_MS`, so a session that every request
   * prolongs costs no index writes. The sweeper moves such an early row when it is due.
   */
  moveExpiries(entry: RecordCacheEntry, before: KeyRecord | null, record: KeyRecord | null): void {
    const isInLog = entry.indexed || entry.dirtySeq <= this.committedSeq;
    entry.indexed = isInLog && canKeepExpiryIndexRow(before, record);
    if (entry.indexed || before === null || isSingleRecordWithoutExpiry(before)) return;
    const only = record === null ? versionWithOnlyKeyExpiry(before) : undefined;
    if (only !== undefined) return this.putFirst(this.recordRows.expiryKeyOf(only.expireAt, entry), null);
    for (const version of before.siblings) this.dropExpiry(entry, version, record);
  }

  /** Replaces an expiry index row with rows for the entry's current expiries. */
  reindex(entry: RecordCacheEntry, row: Buffer): void {
    this.putFirst(row, null);
    for (const version of entry.record?.siblings ?? [])
      this.recordRows.putExpiry(this.gatheringBatch!, this.recordRows.keyOf(entry), version);
  }

  private dropExpiry(entry: RecordCacheEntry, before: Version, record: KeyRecord | null): void {
    for (const expireAt of expiryTimesOf(before)) {
      if (record?.siblings.some((version) => expiryTimesOf(version).includes(expireAt))) continue;
      this.putFirst(this.recordRows.expiryKeyOf(expireAt, entry), null);
    }
  }

  /**
   * Adds the entry's new record to the gathering commit. `encoded` is the record's bytes, if it arrived
   * encoded.
   */
  add(entry: RecordCacheEntry, encoded?: Buffer): void {
    this.gatheringBytes += sizeOf(entry);
    const isFirst = entry.dirtySeq !== this.currentSeq;
    if (isFirst) {
      entry.dirtySeq = this.currentSeq;
      entry.pins++;
      this.gathering.push(entry);
    }
    const isOne = entry.body === null && largeSiblings(entry.record ?? null) === undefined;
    entry.inBatch = isFirst && isOne && encoded !== undefined && encoded.length <= KEPT_ENCODED_BYTES;
    if (entry.inBatch) {
      this.gatheringBatch ??= this.engine.batch();
      this.recordRows.putRows(this.gatheringBatch, entry, entry.record!, encoded!);
    }
    this.added();
  }

  /** Adds an encoded record that has no entry, with its index rows. See `RawRowWriter`. */
  addRaw(row: DataKey, outline: KeyRecord, bytes: Buffer): void {
    this.gatheringBytes += row.key.length + bytes.length;
    this.gatheringBatch ??= this.engine.batch();
    this.recordRows.putRows(this.gatheringBatch, row, outline, bytes);
    this.added();
  }

  private added(): void {
    if (!this.quiet || this.gatheringBytes > QUIET_BYTES) this.hurry();
  }

  /** Starts the gathering commit at the end of this turn, even if it holds only quiet writes. */
  hurry(): void {
    if (!this.gathers) return;
    this.hurried = true;
    if (!this.guard.isHeld) this.host.plan();
  }

  /**
   * Adds a row to a commit, or deletes the row if `value` is null. Returns the commit's number. See
   * `RecordStore.putRow`.
   */
  putRow(key: Buffer, value: Buffer | null, synced = false, isGiven = false): number {
    const isFilling = this.filling !== null && this.rowsSeq === this.filling.seq;
    (isFilling ? this.filling!.rows : this.gatheringRows).push({ key, value, isGiven });
    if (synced && isFilling) this.filling!.synced = true;
    else if (synced) this.gatheringSynced = true;
    this.added();
    return this.rowsSeq;
  }

  /**
   * Adds a row ahead of the gathering commit's records, or deletes it if `value` is null. See
   * `RecordStore.putFirst`.
   */
  putFirst(key: Buffer, value: Buffer | null): void {
    this.gatheringBatch ??= this.engine.batch();
    if (value === null) this.gatheringBatch.del(key);
    else this.gatheringBatch.put(key, value);
    this.added();
  }

  /** Calls `run` once commit `seq` is in the log or has failed. The commit must not have ended yet. */
  whenOver(seq: number, run: CompletionCallback): void {
    this.settledWaiters.push({ seq, run });
    if (seq === this.currentSeq && !this.quiet) this.hurry();
  }

  /**
   * Calls `run` with the result of the newest pending commit once that has ended, or at once if none is
   * pending. Failures of earlier commits are not reported.
   */
  whenSettled(run: CompletionCallback): void {
    if (this.idle) return run(null);
    this.whenOver(this.gathers ? this.currentSeq : this.currentSeq - 1, run);
  }

  /**
   * Runs at the end of a turn. Adds about `turnBytes` of gathered records to the batch, and writes the batch
   * once it is complete. Does nothing while another batch is being written, or if no commit has been asked to
   * start.
   */
  flush(): void {
    const { express } = this;
    if (this.writing || express.isWriting) return;
    if (this.filling === null && (!this.hurried || this.guard.isHeld)) {
      if (!express.areWaiting) return;
      // After a failure they go with a commit, so that they do not pass the owed rows.
      if (this.writeError === null) {
        this.host.listener.expressBegins();
        return express.write();
      }
      if (this.guard.isHeld) return;
    }
    const commit = this.filling ?? this.begin();
    this.rowsSeq = commit.seq;
    this.fill(commit, this.options.turnBytes());
    if (commit.next === commit.entries.length && this.host.derived.addTo(commit.batch)) this.write(commit);
    else this.host.plan();
    this.rowsSeq = this.currentSeq;
  }

  /** Must be called before a flush replaces cached records, which the commit being filled may still need. */
  beforeReadmit(): void {
    if (this.filling === null) return;
    this.rowsSeq = this.filling.seq;
    this.fill(this.filling, Number.POSITIVE_INFINITY);
    this.rowsSeq = this.currentSeq;
  }

  private fill(commit: Commit, bytes: number): void {
    const { seq, entries } = commit;
    let room = bytes;
    while (commit.next < entries.length && room > 0) {
      const entry = entries[commit.next++];
      // An entry with another `dirtySeq` was overwritten, and `beforePut` has already added its old record.
      if (entry.dirtySeq === seq) room -= this.addToBatch(commit, entry);
    }
  }

  /** Syncs the log if anything was written since the last sync, and calls `done` once that is durable. */
  sync(done: CompletionCallback): void {
    if (!this.unsynced) {
      // If a sync is still running, wait for it: the data is not durable until it ends.
      if (this.syncing === null) done(null);
      else this.syncing.push(done);
      return;
    }
    this.unsynced = false;
    const waiting = [done];
    this.syncing = waiting;
    // Writing an empty batch with sync makes everything before it in the log durable.
    this.engine.batch().write(true, (error) => {
      if (error) this.unsynced = true;
      if (this.syncing === waiting) this.syncing = null;
      for (const run of waiting) run(error);
    });
  }

  /** Writes a refused commit again. Unless a commit is pending, starts one with a dummy row. */
  probe(): void {
    this.guard.retry();
    if (this.idle) this.putRow(PROBE_ROW, EMPTY);
  }

  /** Starts the gathering commit, even if it is empty. */
  start(): void {
    this.gatheringBatch ??= this.engine.batch();
    this.hurry();
  }

  /** They go before the gathered rows, which may replace or delete them. */
  private takeExpressRows(): void {
    const rows = this.express.take();
    this.gatheringRows = [...rows.map((row) => ({ ...row, isGiven: false })), ...this.gatheringRows];
    this.gatheringSynced = true;
    this.settledWaiters = [
      ...rows.map(({ done }) => ({ seq: this.currentSeq, run: done })),
      ...this.settledWaiters,
    ];
  }

  private begin(): Commit {
    if (this.express.areWaiting) this.takeExpressRows();
    const commit: Commit = {
      seq: this.currentSeq++,
      batch: this.gatheringBatch ?? this.engine.batch(),
      entries: this.gathering,
      next: 0,
      bytes: this.gatheringBytes,
      rows: this.gatheringRows,
      vanishing: [],
      onEnd: [],
      synced: this.gatheringSynced,
      abandoned: this.guard.takeAbandoned(),
    };
    // A row that is owed from here on takes the next commit, with the records of its turn.
    this.owed.addTo(commit.batch, commit.onEnd);
    this.filling = commit;
    this.gathering = [];
    this.gatheringRows = [];
    this.gatheringBytes = 0;
    this.gatheringSynced = false;
    this.hurried = false;
    this.gatheringBatch = null;
    this.options.summaryLog?.commitBegins();
    this.host.derived.commitBegins();
    this.host.listener.commitBegins(commit.seq);
    return commit;
  }

  /**
   * Adds the entry's record or its deletion to the commit's batch. Returns the bytes to count against
   * `turnBytes`.
   */
  private addToBatch(commit: Commit, entry: RecordCacheEntry): number {
    const { record } = entry;
    if (
      record != null &&
      isDeletedRecord(record) &&
      !entry.inBatch &&
      this.options.forgetsAtOnce?.(entry) === true
    )
      return this.addRemoval(commit, entry);
    if (entry.body !== null || largeSiblings(record ?? null) !== undefined)
      return BODY_WRITE_BYTES + this.addLarge(commit, entry);
    if (record == null) {
      this.remove(commit, entry);
      return 0;
    }
    commit.bytes = Math.max(0, commit.bytes - sizeOf(entry));
    if (entry.inBatch && !entry.needsBytes) {
      this.host.listener.commitRecord(entry, EMPTY, null);
      return 0;
    }
    const bytes = this.recordRows.putRecord(commit.batch, entry, record, record);
    this.host.listener.commitRecord(entry, bytes, null);
    const { length } = bytes;
    releaseBuffer(bytes);
    return length;
  }

  private remove({ batch }: Commit, entry: RecordCacheEntry): void {
    this.counters.removedRecords++;
    batch.del(this.recordRows.keyOf(entry));
  }

  private addRemoval(commit: Commit, entry: RecordCacheEntry): number {
    commit.bytes = Math.max(0, commit.bytes - sizeOf(entry));
    if (entry.body !== null) commit.onEnd.push(this.bodies.write(commit.batch, entry, null).over);
    this.remove(commit, entry);
    this.options.summaryLog?.vanishes(entry);
    commit.vanishing.push(entry);
    return 0;
  }

  /**
   * Adds an entry that is, or just was, a large value. Its body rows are written or dropped in the same
   * batch.
   */
  private addLarge(commit: Commit, entry: RecordCacheEntry): number {
    const record = entry.record ?? null;
    const { body: before } = entry;
    commit.bytes = Math.max(0, commit.bytes - sizeOf(entry));
    const { stored, bytes, over } = this.bodies.write(commit.batch, entry, record);
    commit.onEnd.push(over);
    if (stored === null) {
      this.remove(commit, entry);
      return bytes;
    }
    const row = this.recordRows.putRecord(commit.batch, entry, record!, stored);
    if (entry.body === null) this.host.listener.commitRecord(entry, row, null);
    else this.host.listener.commitRecord(entry, EMPTY, before?.record ?? null);
    return bytes + row.length;
  }

  private write({ seq, batch, entries, rows, vanishing, onEnd, synced, abandoned }: Commit): void {
    this.host.listener.commitSent(seq);
    this.filling = null;
    this.writing = true;
    // Add these rows last. Rows about a record, such as hints, are put while it is added, and belong in the
    // same batch.
    for (const row of rows) {
      if (row.value === null) batch.del(row.key);
      else batch.put(row.key, row.value);
      if (row.isGiven) releaseBuffer(row.value!);
    }
    this.options.summaryLog?.addTo(batch);
    const sync = synced || this.options.syncMode() === 'always';
    const { firstExpiry } = this.recordRows;
    if (this.gatheringBatch === null) this.recordRows.firstExpiry = Number.POSITIVE_INFINITY;
    const written = (error: Error | null): void => {
      if (firstExpiry < Number.POSITIVE_INFINITY) this.options.expires(firstExpiry);
      for (const over of onEnd) over(error);
      // Set this only after the write, because a sync requested during the write may reach the log before
      // this batch.
      if (!sync) this.unsynced = true;
      if (error === null)
        for (const entry of vanishing) if (entry.dirtySeq === seq) this.host.vanished(entry);
      this.end(seq, entries, error);
    };
    if (abandoned !== null || this.inherited !== null) {
      // It ends at once, so that no further commit gathers on top of it.
      this.rowsSeq = this.currentSeq;
      return written(abandoned ?? this.inherited);
    }
    const attempt = (): void =>
      this.format.write(batch, sync, (error) => {
        if (error === null || !this.guard.keeps(seq, attempt)) return written(error);
        this.writeError = error;
        this.host.listener.commitRefused(seq, error);
        this.guard.failWaiters(error);
        this.host.plan();
      });
    attempt();
  }

  private end(seq: number, entries: readonly RecordCacheEntry[], error: Error | null): void {
    this.writing = false;
    this.writeError = error;
    this.inherited = null;
    this.counters.commits++;
    if (error) {
      this.failDependents(entries, error);
      this.counters.failedCommits++;
      this.failedSeq = seq;
    } else this.counters.committedRecords += entries.length;
    this.committedSeq = seq;
    this.host.committed(seq, entries, error);
    this.wakeSettled(seq, error);
    if (this.hurried || this.express.areWaiting) this.host.plan();
  }

  /**
   * Makes the gathering commit fail too, because its records may have been computed from those that are
   * undone. Writing them would keep a part of a failed transaction.
   */
  private failDependents(failed: readonly RecordCacheEntry[], error: Error): void {
    const isOnlyHere = ({ slot }: RecordCacheEntry): boolean => this.options.isOnlyReplica?.(slot) === true;
    if (!failed.some(isOnlyHere) || !this.gathering.some(isOnlyHere)) return;
    this.inherited = error;
    this.hurry();
  }

  private wakeSettled(seq: number, error: Error | null): void {
    if (this.settledWaiters.length === 0) return;
    const waiting = this.settledWaiters;
    this.settledWaiters = [];
    for (const waiter of waiting) {
      if (waiter.seq <= seq) waiter.run(error);
      else this.settledWaiters.push(waiter);
    }
  }
}

function sizeOf({ key, record, body }: RecordCacheEntry): number {
  if (body !== null) return key.length + CHANGE_BYTES;
  const version = newestVersionOf(record);
  return key.length + (version === undefined ? 0 : versionPayloadBytes(version));
}

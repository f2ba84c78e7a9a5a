import type { Done, StorageEngine, WriteBatch } from '../engine/index.js';
import {
  bytesOf,
  expiriesOf,
  firstFieldExpiry,
  firstVersion,
  hlcToMs,
  isCollectable,
  isGone,
  type KeyRecord,
  newestOf,
  RecordScratch,
  SingleRecord,
  TOMBSTONE,
  type Version,
  type WriterTable,
} from '../values/index.js';
import type { Bodies, BodyFormat } from './bodies.js';
import type { CommitHost, GroupCommitOptions } from './commit-host.js';
import { DataKeyScratch, expiryKey, tombstoneKey } from './key-layout.js';
import { largeSiblings } from './large-records.js';
import type { RecordEntry } from './record-cache.js';

/** A group whose records are handed over or being written. */
interface Group {
  readonly seq: number;
  readonly batch: WriteBatch;
  readonly entries: readonly RecordEntry[];
  /** How many of them have been handed over. */
  next: number;
  bytes: number;
  readonly rows: Row[];
  /** Entries whose tombstones are not written. */
  readonly vanishing: RecordEntry[];
  /** What the bodies of large collections are told when the group is over. */
  readonly overs: Done[];
  /** The log is synced with it, whatever `syncMode` says. */
  synced: boolean;
}

interface Row {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

/** What came encoded and is longer is not kept as it came: it would be in memory twice until it is written. */
const KEPT_ENCODED_BYTES = 256 * 1024;
/** What was put quietly waits no longer once so much has gathered. */
const QUIET_BYTES = 1024 * 1024;
/** What a change of a large collection is taken to write. */
const CHANGE_BYTES = 256;
/** The row of a prolonged expiry stays if it is due within this time, ms. A key that is deleted leaves such a row behind. */
const EARLY_ROW_MS = 24 * 3_600_000;
const EMPTY = Buffer.alloc(0);
const PROBE_ROW = Buffer.from('msync', 'latin1');

/**
 * Group commit. Records and rows that are put gather in a group; at the end of a turn it is handed to the engine as one batch,
 * while the next group gathers. One batch is being written at a time: an idle disk adds no delay, a busy one amortises. Several
 * puts of one key in a group are one row.
 *
 * What is put quietly begins no group by itself: it leaves with the next one that somebody waits for, or when it is hurried.
 *
 * The records of a group are encoded when it is handed over, a bounded number of bytes in one turn: many large values must not
 * hold the event loop up. Meanwhile a record that is put again is handed over first as it was.
 */
export class GroupCommit {
  /** The group that gathers now. */
  currentSeq = 1;
  /** The group that carries rows put now: the one that gathers, or the one being handed over. */
  rowsSeq = 1;
  /** Every group up to this one is in the log, or has failed. */
  committedSeq = 0;
  /** The last group that is not in the log although `committedSeq` has passed it. */
  failedSeq = 0;
  /** The last error of a failed write, until one succeeds. */
  writeError: Error | null = null;

  /** What is put now is in no hurry. */
  quiet = false;

  gathering: RecordEntry[] = [];
  private gatheringRows: Row[] = [];
  private gatheringBytes = 0;
  private gatheringSynced = false;
  /** Somebody waits for what gathers. */
  private hurried = false;
  /** Made early for what came encoded, and for what must stand before all that is put after it. */
  private gatheringBatch: WriteBatch | null = null;
  /** Being handed over. */
  private leaving: Group | null = null;
  private writing = false;
  private unsynced = false;
  private marked: BodyFormat | undefined;
  /** Of the rows for the expiry index that are not being written yet. */
  private firstExpiry = Number.POSITIVE_INFINITY;
  /** Who waits for the last sync that was begun. */
  private syncing: Done[] | null = null;
  private settledWaiters: { seq: number; run: Done }[] = [];
  private readonly scratch: RecordScratch;
  private readonly keys = new DataKeyScratch();
  private readonly newest = Buffer.alloc(8);

  constructor(
    private readonly engine: StorageEngine,
    private readonly bodies: Bodies,
    writers: WriterTable,
    private readonly host: CommitHost,
    private readonly options: GroupCommitOptions,
    private readonly counters: Record<
      'commits' | 'committedRecords' | 'removedRecords' | 'failedCommits',
      number
    >,
  ) {
    this.scratch = new RecordScratch(writers);
  }

  get idle(): boolean {
    return !this.busy && !this.gathers;
  }

  private get gathers(): boolean {
    return this.gathering.length > 0 || this.gatheringRows.length > 0 || this.gatheringBatch !== null;
  }

  /** A group is being handed over or written. */
  get busy(): boolean {
    return this.writing || this.leaving !== null;
  }

  /** Bytes put but not yet handed to the engine. */
  get pendingBytes(): number {
    return this.gatheringBytes + (this.leaving?.bytes ?? 0);
  }

  /** A record is about to take the place of the entry's. */
  beforePut(entry: RecordEntry): void {
    const { leaving } = this;
    // Only the last one of a group is written; the changes of a collection that has its rows add up.
    if (entry.dirtySeq === this.currentSeq && entry.body === null)
      this.gatheringBytes = Math.max(0, this.gatheringBytes - sizeOf(entry));
    if (leaving === null || entry.dirtySeq !== leaving.seq) return;
    this.rowsSeq = leaving.seq;
    this.handOver(leaving, entry);
    this.rowsSeq = this.currentSeq;
  }

  /**
   * Deletes the index rows of expiries that the record has no more, before it is added. An expiry that only grows keeps its row, so a session that
   * each request prolongs costs no index rows. The sweeper moves an early row when it is due.
   */
  moveExpiries(entry: RecordEntry, before: KeyRecord | null, record: KeyRecord | null): void {
    const isInLog = entry.indexed || entry.dirtySeq <= this.committedSeq;
    entry.indexed = isInLog && isProlonged(before, record);
    if (entry.indexed || before === null || neverExpires(before)) return;
    for (const version of before.siblings) this.dropExpiry(entry, version, record);
  }

  /** See `RecordStore.reindex`. */
  reindex(entry: RecordEntry, row: Buffer): void {
    this.putFirst(row, null);
    for (const version of entry.record?.siblings ?? [])
      this.putExpiry(this.gatheringBatch!, this.keyOf(entry), version);
  }

  private dropExpiry(entry: RecordEntry, before: Version, record: KeyRecord | null): void {
    for (const expireAt of expiriesOf(before)) {
      if (record?.siblings.some((version) => expiriesOf(version).includes(expireAt))) continue;
      this.putFirst(expiryKey(expireAt, this.keyOf(entry)), null);
    }
  }

  /** The entry's record was put; `encoded` is what it came as, if it came encoded. */
  add(entry: RecordEntry, encoded?: Buffer): void {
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
      this.putRows(this.gatheringBatch, entry, entry.record!, encoded!);
    }
    this.added();
  }

  private added(): void {
    if (!this.quiet || this.gatheringBytes > QUIET_BYTES) this.hurry();
  }

  /** See `RecordStore.hurry`. */
  hurry(): void {
    if (!this.gathers) return;
    this.hurried = true;
    this.host.plan();
  }

  /** See `RecordStore.putRow`. */
  putRow(key: Buffer, value: Buffer | null, synced = false): number {
    const isLeaving = this.leaving !== null && this.rowsSeq === this.leaving.seq;
    (isLeaving ? this.leaving!.rows : this.gatheringRows).push({ key, value });
    if (synced && isLeaving) this.leaving!.synced = true;
    else if (synced) this.gatheringSynced = true;
    this.added();
    return this.rowsSeq;
  }

  /** See `RecordStore.putFirst`. */
  putFirst(key: Buffer, value: Buffer | null): void {
    this.gatheringBatch ??= this.engine.batch();
    if (value === null) this.gatheringBatch.del(key);
    else this.gatheringBatch.put(key, value);
    this.added();
  }

  /** See `RecordStore.whenOver`. */
  whenOver(seq: number, run: Done): void {
    this.settledWaiters.push({ seq, run });
    if (seq === this.currentSeq && !this.quiet) this.hurry();
  }

  /** See `RecordStore.whenSettled`. */
  whenSettled(run: Done): void {
    if (this.idle) return run(null);
    this.whenOver(this.gathers ? this.currentSeq : this.currentSeq - 1, run);
  }

  /** The end of a turn: hands over what gathered, as much as may be handed over in a turn, unless a group is being written. */
  flush(): void {
    if (this.writing || (this.leaving === null && !this.hurried)) return;
    const group = this.leaving ?? this.begin();
    const { seq, entries } = group;
    this.rowsSeq = seq;
    let room = this.options.turnBytes();
    while (group.next < entries.length && room > 0) {
      const entry = entries[group.next++];
      // Otherwise it was put again, and handed over before that.
      if (entry.dirtySeq === seq) room -= this.handOver(group, entry);
    }
    if (group.next === entries.length) this.write(group);
    else this.host.plan();
    this.rowsSeq = this.currentSeq;
  }

  /** See `RecordStore.sync`. */
  sync(done: Done): void {
    if (!this.unsynced) {
      // What another sync has begun to make safe is not safe before that has ended.
      if (this.syncing === null) done(null);
      else this.syncing.push(done);
      return;
    }
    this.unsynced = false;
    const waiting = [done];
    this.syncing = waiting;
    // The log is synced up to a synced batch.
    this.engine.batch().write(true, (error) => {
      if (error) this.unsynced = true;
      if (this.syncing === waiting) this.syncing = null;
      for (const run of waiting) run(error);
    });
  }

  /** See `RecordStore.probe`. */
  probe(): void {
    if (this.writeError !== null && this.idle) this.putRow(PROBE_ROW, EMPTY);
  }

  private begin(): Group {
    const group: Group = {
      seq: this.currentSeq++,
      batch: this.gatheringBatch ?? this.engine.batch(),
      entries: this.gathering,
      next: 0,
      bytes: this.gatheringBytes,
      rows: this.gatheringRows,
      vanishing: [],
      overs: [],
      synced: this.gatheringSynced,
    };
    this.leaving = group;
    this.gathering = [];
    this.gatheringRows = [];
    this.gatheringBytes = 0;
    this.gatheringSynced = false;
    this.hurried = false;
    this.gatheringBatch = null;
    this.host.listener.commitBegins(group.seq);
    return group;
  }

  /** Returns how many bytes that was. */
  private handOver(group: Group, entry: RecordEntry): number {
    const { record } = entry;
    if (record != null && isGone(record) && !entry.inBatch && this.options.forgetsAtOnce?.(entry) === true)
      return this.handOverAbsence(group, entry);
    if (entry.body !== null || largeSiblings(record ?? null) !== undefined)
      return this.handOverLarge(group, entry);
    if (record == null) {
      this.remove(group, entry);
      return 0;
    }
    group.bytes = Math.max(0, group.bytes - sizeOf(entry));
    if (entry.inBatch && !entry.needsBytes) {
      this.host.listener.commitRecord(entry, EMPTY, null);
      return 0;
    }
    const bytes = this.putRecord(group.batch, entry, record, record);
    this.host.listener.commitRecord(entry, bytes, null);
    return bytes.length;
  }

  private remove({ batch }: Group, entry: RecordEntry): void {
    this.counters.removedRecords++;
    batch.del(this.keyOf(entry));
  }

  private handOverAbsence(group: Group, entry: RecordEntry): number {
    group.bytes = Math.max(0, group.bytes - sizeOf(entry));
    if (entry.body !== null) group.overs.push(this.bodies.write(group.batch, entry, null).over);
    this.remove(group, entry);
    group.vanishing.push(entry);
    return 0;
  }

  /** A large collection has rows of its own beside the record, or has had. */
  private handOverLarge(group: Group, entry: RecordEntry): number {
    const record = entry.record ?? null;
    const { body: before } = entry;
    group.bytes = Math.max(0, group.bytes - sizeOf(entry));
    const { stored, bytes, over } = this.bodies.write(group.batch, entry, record);
    group.overs.push(over);
    if (stored === null) {
      this.remove(group, entry);
      return bytes;
    }
    const row = this.putRecord(group.batch, entry, record!, stored);
    if (entry.body === null) this.host.listener.commitRecord(entry, row, null);
    else this.host.listener.commitRecord(entry, EMPTY, before?.record ?? null);
    return bytes + row.length;
  }

  /** `stored`: what of the record lies in its own row. Returns that, encoded. */
  private putRecord(batch: WriteBatch, entry: RecordEntry, record: KeyRecord, stored: KeyRecord): Buffer {
    const bytes = this.scratch.encode(stored, entry.hash);
    this.putRows(batch, entry, record, bytes);
    return bytes;
  }

  private putRows(batch: WriteBatch, entry: RecordEntry, record: KeyRecord, bytes: Buffer): void {
    const key = this.keyOf(entry);
    batch.put(key, bytes);
    if (!entry.indexed && !neverExpires(record))
      for (const version of record.siblings) this.putExpiry(batch, key, version);
    if (isCollectable(record)) {
      this.newest.writeDoubleBE(newestOf(record));
      batch.put(tombstoneKey(this.options.tombstoneSince(), key), this.newest);
    }
  }

  private putExpiry(batch: WriteBatch, key: Buffer, version: Version): void {
    for (const expireAt of expiriesOf(version)) {
      batch.put(expiryKey(expireAt, key), EMPTY);
      this.firstExpiry = Math.min(this.firstExpiry, expireAt);
    }
  }

  private keyOf({ slot, db, hash, key }: RecordEntry): Buffer {
    return this.keys.write(slot, db, hash, key);
  }

  private write({ seq, batch, entries, rows, vanishing, overs, synced }: Group): void {
    this.host.listener.commitSent(seq);
    this.leaving = null;
    this.writing = true;
    // Not before: rows about a record (a hint for it, say) are added while it is handed over, and go with it.
    for (const row of rows) {
      if (row.value === null) batch.del(row.key);
      else batch.put(row.key, row.value);
    }
    const sync = synced || this.options.syncMode() === 'always';
    const { firstExpiry } = this;
    if (this.gatheringBatch === null) this.firstExpiry = Number.POSITIVE_INFINITY;
    const written = (error: Error | null): void => {
      if (firstExpiry < Number.POSITIVE_INFINITY) this.options.expires(firstExpiry);
      for (const over of overs) over(error);
      // Not before: a sync asked for while this group is being written may reach the log first.
      if (!sync) this.unsynced = true;
      if (error === null)
        for (const entry of vanishing) if (entry.dirtySeq === seq) this.host.vanished(entry);
      this.end(seq, entries, error);
    };
    const { markPaged } = this.options;
    const { wrote } = this.bodies;
    if (wrote === this.marked || markPaged === undefined) return batch.write(sync, written);
    markPaged(wrote!, (error) => {
      if (error !== null) return written(error);
      this.marked = wrote;
      batch.write(sync, written);
    });
  }

  private end(seq: number, entries: readonly RecordEntry[], error: Error | null): void {
    this.writing = false;
    this.writeError = error;
    this.counters.commits++;
    if (error) {
      this.counters.failedCommits++;
      this.failedSeq = seq;
    } else this.counters.committedRecords += entries.length;
    this.committedSeq = seq;
    this.host.committed(seq, entries, error);
    this.wakeSettled(seq, error);
    if (this.hurried) this.host.plan();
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

function sizeOf({ key, record, body }: RecordEntry): number {
  if (body !== null) return key.length + CHANGE_BYTES;
  const version = firstVersion(record);
  return key.length + (version === undefined ? 0 : bytesOf(version));
}

/** False where that takes longer to find out. */
function neverExpires(record: KeyRecord): boolean {
  return record instanceof SingleRecord && record.expireAt === 0 && firstFieldExpiry(record) === 0;
}

function isProlonged(before: KeyRecord | null, after: KeyRecord | null): boolean {
  if (!hasOneExpiry(before) || !hasOneExpiry(after) || after.expireAt < before.expireAt) return false;
  return after.expireAt === before.expireAt || before.expireAt <= hlcToMs(after.hlc) + EARLY_ROW_MS;
}

function hasOneExpiry(record: KeyRecord | null): record is SingleRecord {
  if (!(record instanceof SingleRecord)) return false;
  return record.expireAt !== 0 && record.type !== TOMBSTONE && firstFieldExpiry(record) === 0;
}

import type { Done, EngineIterator, Range, StorageEngine } from '../engine/index.js';
import {
  CORRUPT,
  countWork,
  decodeRecord,
  fnv1a,
  headOf,
  type KeyRecord,
  UNKNOWN,
  type WriterTable,
} from '../values/index.js';
import { Bodies } from './bodies.js';
import { BodyUpkeep } from './body-upkeep.js';
import type { CommitHost } from './commit-host.js';
import { ForgottenDots } from './forgotten-dots.js';
import { GroupCommit } from './group-commit.js';
import { type DataKey, INTERNAL_DB } from './key-layout.js';
import { inChunks, inMemory } from './large-records.js';
import { Reclaimer } from './reclaimer.js';
import { type LoadWaiter, RecordCache, type RecordEntry } from './record-cache.js';
import { RecordLoads } from './record-loads.js';
import type { RecordStoreOptions } from './record-store-options.js';
import { RowCache } from './row-cache.js';
import { StoreCounters } from './store-counters.js';
import type { RecordObserver } from './store-listener.js';
import { NO_LISTENER, type StoreListener } from './store-listener.js';
import { Uncached } from './uncached.js';

/**
 * The records of this node: a bounded cache of decoded records over an engine, with group commit (`group-commit.ts`).
 *
 * A `put` is seen at once by everything that reads the cache, and is on the way to disk from the end of the turn; a group of
 * puts has a sequence number, and `committedSeq` says which groups are in the engine's log. Misses gather the same way into one
 * multi-get.
 */
export class RecordStore implements CommitHost {
  readonly counters = new StoreCounters();
  readonly listener: Readonly<StoreListener> = { ...NO_LISTENER };
  readonly uncached: Uncached;
  readonly rows: RowCache;
  readonly forgotten: ForgottenDots;
  readonly cache: RecordCache;
  private readonly commits: GroupCommit;
  readonly bodies: Bodies;
  readonly upkeep: BodyUpkeep;
  private readonly loads: RecordLoads;
  private flushPlanned = false;
  /** Told once nothing is under way: see `seal`. */
  private sealing: (() => void) | null = null;
  private sealed = false;
  /** Records that could not be written, until the disk has said what there is in their place. */
  private askedAgain = 0;

  constructor(
    private readonly engine: StorageEngine,
    readonly writers: WriterTable,
    private readonly observer: RecordObserver,
    private readonly options: RecordStoreOptions,
  ) {
    this.uncached = new Uncached(options.cacheBytes);
    this.forgotten = new ForgottenDots(writers);
    this.rows = new RowCache(options.rowCacheBytes);
    this.cache = new RecordCache(options.cacheBytes, this.uncached, this.rows, options.admit, options.Entry);
    this.upkeep = new BodyUpkeep(this.cache, this, options.cacheBytes, (entry) => this.commits.add(entry));
    const reclaimer = new Reclaimer(engine, this);
    this.bodies = new Bodies(engine, this.cache.pages, reclaimer, writers, options.newBody, this.upkeep);
    this.loads = new RecordLoads(engine, this.bodies, {
      counters: this.counters,
      plan: () => this.plan(),
      rests: () => {
        if (this.sealing !== null) this.plan();
      },
      admit: options.admit,
      install: (entry, record, value) => this.install(entry, record, value),
      corrupt: (entry) => this.corrupt(entry, null),
      unpin: (entry) => this.unpin(entry),
    });
    this.commits = new GroupCommit(engine, this.bodies, writers, this, options, this.counters);
  }

  /** A part of the node takes over its share of the listener. */
  attach(part: Partial<StoreListener>): void {
    Object.assign(this.listener, part);
  }

  get cachedRecords(): number {
    return this.cache.size;
  }

  get cachedBytes(): number {
    return this.cache.bytes + this.cache.pages.bytes;
  }

  /** How many of the cached entries are so. */
  count(isSo: (entry: RecordEntry) => boolean): number {
    return this.cache.count(isSo);
  }

  /** The cached entries of a database; undefined: the disk may have keys that they lack. */
  allOf(db: number): RecordEntry[] | undefined {
    return this.uncached.isVoid(db, this.flushedUpTo(db)) ? this.cache.entriesOf(db) : undefined;
  }

  /** Bytes put but not yet handed to the engine: what back-pressure looks at. */
  get gatheringBytes(): number {
    return this.commits.pendingBytes;
  }

  get idle(): boolean {
    return this.commits.idle;
  }

  /** The group that gathers now. */
  get currentSeq(): number {
    return this.commits.currentSeq;
  }

  /** The group that carries rows put now: the one that gathers, or the one being handed over. */
  get rowsSeq(): number {
    return this.commits.rowsSeq;
  }

  /** Every group up to this one is in the log, or has failed. */
  get committedSeq(): number {
    return this.commits.committedSeq;
  }

  /** The last group that has failed. */
  get failedSeq(): number {
    return this.commits.failedSeq;
  }

  /** The last error of a failed write, until one succeeds: the node refuses writes meanwhile. */
  get writeError(): Error | null {
    return this.commits.writeError;
  }

  /** The entry if the key is cached and loaded. */
  peek(db: number, key: string): RecordEntry | undefined {
    const entry = this.cache.get(db, key);
    if (entry === undefined || entry.record === undefined) return undefined;
    entry.hot = true;
    return entry;
  }

  /** The key's record if it is cached, in the log and settled, which counts as a look-up; otherwise undefined. */
  logged(db: number, key: string): KeyRecord | null | undefined {
    const entry = this.peek(db, key);
    if (entry === undefined || entry.unsettled || entry.dirtySeq > this.committedSeq) return undefined;
    const { record } = entry;
    this.counters.lookups++;
    entry.passing = false;
    this.cache.trim();
    return record;
  }

  /** The key's entry, made if need be; it is pinned until `unpin`. */
  pin(db: number, slot: number, key: string): RecordEntry {
    this.counters.lookups++;
    countWork();
    const entry = this.cache.getOrMake(db, slot, key);
    entry.pins++;
    return entry;
  }

  unpin(entry: RecordEntry): void {
    if (--entry.pins > 0) return;
    if (entry.passing) this.cache.remove(entry);
    else this.cache.trim();
  }

  /** Fetches the record of a pinned entry that has none yet; `waiter` is told later, never at once. */
  load(entry: RecordEntry, waiter: LoadWaiter): void {
    this.loads.load(entry, waiter);
  }

  /**
   * The same for who is going to write over the record, or to vouch for it: one that is damaged is mended first. If it has no record then, it
   * must be left as it is: it may have held more than whoever asks knows of.
   */
  loadWhole(entry: RecordEntry, waiter: LoadWaiter): void {
    const loaded = (): void => {
      if (entry.record !== undefined || !entry.corrupt) waiter.loaded(entry);
      else this.listener.mend(entry, () => waiter.loaded(entry));
    };
    this.load(entry, { loaded });
  }

  /** The disk has this of a pinned entry, as whoever walked over its row knows for certain: it need not be loaded. */
  found(entry: RecordEntry, value: Buffer): void {
    if (entry.record !== undefined || entry.waiters !== null) return;
    const record = decodeRecord(entry.hash, this.writers, value, 0, value.length, true);
    // The rest of a large collection has to be loaded.
    if (record === CORRUPT || headOf(record) === undefined) this.install(entry, record, value);
  }

  /** A pinned, unreadable entry is known from elsewhere to have no record: what is damaged goes. */
  adoptAbsence(entry: RecordEntry): void {
    if (entry.corrupt) this.put(entry, null);
    else this.cache.replace(entry, null);
  }

  /**
   * Replaces the record of a pinned, loaded entry. Committed with the group that gathers now. `encoded`: the very record, as it came
   * from another node under this key; read only during the call.
   */
  put(entry: RecordEntry, next: KeyRecord | null, encoded?: Buffer): void {
    let record = next === null ? null : inMemory(next, this.writers);
    // Registers read their own keys whole, and cannot answer for a damaged page.
    if (record !== null && entry.db !== INTERNAL_DB && this.options.mayChunk?.())
      record = inChunks(record, this.writers);
    const before = entry.corrupt ? UNKNOWN : (entry.record ?? null);
    countWork();
    this.commits.beforePut(entry);
    this.observer.changed(entry.db, entry.slot, entry.hash, before, record, entry.key);
    this.cache.replace(entry, record);
    this.listener.changed?.(entry, before, record);
    if (entry.corrupt) this.heal(entry);
    this.commits.moveExpiries(entry, before, record);
    this.commits.add(entry, encoded);
    if (entry.unsettled) this.listener.unsettledPut(entry);
  }

  /**
   * Adds a row of this node's own (meta facts, index rows) to the group that gathers now, or to the one whose records are just being
   * handed over; null deletes. Returns that group's number.
   */
  putRow(key: Buffer, value: Buffer | null): number {
    return this.commits.putRow(key, value);
  }

  /**
   * Like `putRow`, but before the records of the group that gathers now. One that is put later may write the very same row, such as an index row
   * that was just deleted, and wins. The buffers are read only during the call.
   */
  putFirst(key: Buffer, value: Buffer | null): void {
    this.commits.putFirst(key, value);
  }

  /** Replaces a row of the expiry index by those of the entry's present expiries. The entry has its record. */
  reindex(entry: RecordEntry, row: Buffer): void {
    this.commits.reindex(entry, row);
  }

  /** `putRow` for a row that must outlive a loss of power: the group that carries it is synced, and so is all before it. */
  putSynced(key: Buffer, value: Buffer): number {
    return this.commits.putRow(key, value, true);
  }

  /**
   * What `run` puts is in no hurry: it goes to the disk with the next group that somebody waits for, or at the next `hurry`. Others see it at
   * once, as always.
   */
  quietly(run: () => void): void {
    const before = this.commits.quiet;
    // Who seals the disk waits for all of it.
    this.commits.quiet = this.sealing === null;
    run();
    this.commits.quiet = before;
  }

  /** What gathers leaves at the end of this turn. */
  hurry(): void {
    if (!this.sealed) this.commits.hurry();
  }

  /** Calls back once a group that is not over yet is in the log, or with the error by which it is not. */
  whenOver(seq: number, run: Done): void {
    this.commits.whenOver(seq, run);
  }

  /** Calls back once everything put so far is in the log, where an iterator finds it, or with the error by which the last of it is not. */
  whenSettled(run: Done): void {
    this.commits.whenSettled(run);
  }

  /**
   * All records by which the cache is ahead of what `iterate` would find now; undefined while that is not known: a group is being
   * written, or one has failed. Known inside the callback of `whenSettled` unless it is given an error.
   */
  get aheadOfDisk(): readonly RecordEntry[] | undefined {
    return this.commits.busy || this.askedAgain > 0 || this.writeError !== null
      ? undefined
      : this.commits.gathering;
  }

  /** A snapshot of the engine's rows; see `whenSettled`. */
  iterate(range: Range): EngineIterator {
    return this.engine.iterate(range);
  }

  /** The record of a data row found by an iterator, filtered as a read would; CORRUPT when it is damaged. */
  decodeRow(row: DataKey, value: Buffer): KeyRecord | null | typeof CORRUPT {
    // The key has no checksum, but the hash that stands before it.
    const whole = fnv1a(row.key) === row.hash;
    const record = whole ? decodeRecord(row.hash, this.writers, value, 0, value.length, true) : CORRUPT;
    if (record !== CORRUPT) return this.options.admit(row.db, record);
    this.listener.corrupt(row, value);
    return CORRUPT;
  }

  /** The same for who has to take notice of a damaged record: it is UNKNOWN. One whose key is damaged as well is nobody's. */
  readRow(row: DataKey, value: Buffer): KeyRecord | null {
    const record = this.decodeRow(row, value);
    if (record !== CORRUPT) return record;
    return fnv1a(row.key) === row.hash ? UNKNOWN : null;
  }

  /** What the summaries say of this place may be wrong: they are to look at it again. */
  doubt({ db, slot, hash }: DataKey): void {
    this.observer.doubted(db, slot, hash);
  }

  /** What is left of a record when what was flushed is taken out. */
  admit(db: number, record: KeyRecord): KeyRecord | null {
    return this.options.admit(db, record);
  }

  /** See `RecordStoreOptions`. */
  flushedUpTo(db: number): number {
    return this.options.flushedUpTo(db);
  }

  /** A database was flushed up to this mark: what is cached of it goes through `admit` again, and who counts begins anew. */
  readmit(db: number, mark: number): void {
    this.observer.cleared(db, this.uncached.isVoid(db, mark));
    this.cache.forEach((entry) => {
      if (entry.record == null || entry.db !== db) return;
      const left = this.upkeep.admitted(entry);
      if (left === undefined) return;
      this.cache.replace(entry, left);
      // Newer than the mark: written while the flush was on its way. It is so new that it is cached.
      if (left !== null) this.observer.changed(db, entry.slot, entry.hash, null, left, entry.key);
    });
  }

  /** Syncs the log if anything was written since the last sync ("everysec"). Calls back when it is safe. */
  sync(done: Done): void {
    this.commits.sync(done);
  }

  /** After a failed write: tries again, with nothing to lose. Clients may be silent, and what runs in the background waits for it. */
  probe(): void {
    this.commits.probe();
  }

  /** Something gathered: `flush` has to be called at the end of this turn. */
  plan(): void {
    if (this.flushPlanned) return;
    this.flushPlanned = true;
    this.options.plan();
  }

  /** The end of a turn: starts to read what was missed and to write what gathered, unless that is under way. */
  flush(): void {
    this.flushPlanned = false;
    if (this.sealed) return;
    this.loads.flush();
    this.commits.flush();
    if (this.sealing !== null && this.idle && this.loads.idle) this.endSealing(this.sealing);
  }

  /**
   * Calls back when nothing is being read or written and nothing waits for it. From then on the disk stays as it is: what is still asked
   * for is never answered, what is still put goes with the process.
   */
  seal(done: () => void): void {
    this.sealing = done;
    this.upkeep.restAll();
    this.hurry();
    this.plan();
  }

  private endSealing(done: () => void): void {
    this.sealing = null;
    this.sealed = true;
    this.cache.forEach((entry) => void this.uncached.leaves(entry));
    done();
  }

  private install(
    entry: RecordEntry,
    record: KeyRecord | null | typeof CORRUPT,
    value: Buffer | undefined,
  ): void {
    if (record === CORRUPT) return this.corrupt(entry, value!);
    this.sound(entry);
    const left = record === null ? null : this.options.admit(entry.db, record);
    this.cache.replace(entry, left === null ? null : inMemory(left, this.writers));
    if (entry.body !== null) this.upkeep.changed(entry);
  }

  private corrupt(entry: RecordEntry, bytes: Buffer | null): void {
    this.counters.corrupt++;
    if (!entry.corrupt) this.doubt(entry);
    entry.corrupt = true;
    this.listener.corrupt(entry, bytes);
  }

  private sound(entry: RecordEntry): void {
    entry.corrupt = false;
    entry.lost = false;
  }

  private heal(entry: RecordEntry): void {
    this.sound(entry);
    // The row may have been misread only, and summed since then, as it is, beside what was now put.
    this.doubt(entry);
    this.listener.healed(entry);
  }

  /** The disk has no row in the place of the entry's tombstone. */
  vanished(entry: RecordEntry): void {
    this.observer.changed(entry.db, entry.slot, entry.hash, entry.record ?? null, null, entry.key);
    this.cache.replace(entry, null);
  }

  /** The group commit's word on a group that is over. */
  committed(seq: number, entries: readonly RecordEntry[], error: Error | null): void {
    for (const entry of entries) {
      // What could not be written must not be read as if it were: the disk is asked again.
      if (error && entry.dirtySeq === seq) this.forget(entry, seq);
      else if (entry.body !== null) this.upkeep.changed(entry);
      this.unpin(entry);
    }
    this.listener.commitEnds(seq, error);
    if (this.sealing !== null) this.plan();
  }

  /** The disk is asked at once, so that whoever follows the records too believes what it says. */
  private forget(entry: RecordEntry, seq: number): void {
    const lost = entry.record ?? null;
    this.listener.unwritten(entry);
    this.cache.forget(entry);
    this.askedAgain++;
    const loaded = (): void => {
      this.askedAgain--;
      const found = entry.dirtySeq === seq ? (entry.record ?? null) : null;
      this.observer.changed(entry.db, entry.slot, entry.hash, lost, found, entry.key);
      this.listener.changed?.(entry, lost, found);
      if (entry.loadError !== null) this.doubt(entry);
    };
    this.load(entry, { loaded });
  }
}

import {
  detachedStringCopy,
  fnv1a,
  type KeyRecord,
  LargeVersion,
  SingleVersionRecord,
} from '../values/index.js';
import { type LargeValueBodiesOfKey, listLargeValueBodies } from './bodies.js';
import { CacheEntryLookupTable } from './lookup/read-index.js';
import { RowSlotLocator } from './lookup/row-slots.js';
import { PageCache } from './page-cache.js';
import { fitsRowCache, type RowCache } from './row-cache.js';
import type { UncachedRecordSummary } from './uncached.js';

/**
 * How much a reader has to know about the pending proposals of a key (`cluster/consensus`).
 *
 * - `stored`: each one is merged into the key's record, or dropped.
 * - `final`: the outcome of each one is known, even if the disk has refused the chosen data.
 * - `acknowledged`: like `final`, but ignoring proposals whose vote this node's disk has refused.
 */
export type PendingProposalWaitLevel = 'stored' | 'final' | 'acknowledged';

/**
 * Called when a wait for a key's pending proposals ends. `isCertain` is false if the wait failed, as on a
 * timeout. `unwritten` holds chosen versions that the key's record lacks because the disk refused them.
 */
export type ProposalsSettledCallback = (isCertain: boolean, unwritten?: KeyRecord | null) => void;

/** Is notified when a requested record has been read from disk, or the read has failed. */
export interface RecordLoadListener {
  loaded(entry: RecordCacheEntry): void;
}

/** The error reply for a key whose record is damaged and cannot be repaired from any replica. */
export const DAMAGED_VALUE_ERROR =
  'ERR the stored value of this key is damaged (its checksum does not match) and no other replica has it: overwrite or delete the key';
const DAMAGED_TEXT =
  'NOQUORUM the stored value of this key is damaged on one node, and cannot be repaired until its other replicas answer: start any nodes that are down, and try again';

// Bits of `RecordCacheEntry.flags`.
const IN_BATCH = 1 << 0;
const HOT = 1 << 1;
const PASSING = 1 << 2;
const CORRUPT = 1 << 3;
const LOST = 1 << 4;
const UNSETTLED = 1 << 5;
const IN_ROWS = 1 << 6;
const INDEXED = 1 << 7;
/** The lowest bit that a subclass may use. */
export const FIRST_FREE_CACHE_ENTRY_FLAG = 1 << 8;

/**
 * The cache entry of one key. There are millions of entries, so booleans are packed into bits and no number
 * is boxed.
 */
export class RecordCacheEntry {
  /**
   * The key's record. Undefined if it has not been read from disk yet, or is damaged or unreadable. Null if
   * the key has none.
   */
  record: KeyRecord | null | undefined = undefined;
  /**
   * The number of the group commit that carries the latest record. The entry is clean once `committedSeq`
   * reaches it.
   */
  dirtySeq = 0;
  /**
   * The bodies (rows on disk) of the key's large values. Null if the key has none, or if they have not been
   * loaded or written yet.
   */
  body: LargeValueBodiesOfKey | null = null;
  /** How many users have pinned the entry. A pinned entry is never evicted. */
  pins = 0;
  loadError: Error | null = null;
  waiters: RecordLoadListener[] | null = null;
  bytes = 0;
  protected flags = HOT;
  private readonly signedHash: number;

  get hash(): number {
    return this.signedHash >>> 0;
  }

  /** Whether the record arrived encoded, and its row went into the commit's batch as soon as it was put. */
  get inBatch(): boolean {
    return (this.flags & IN_BATCH) !== 0;
  }

  set inBatch(is: boolean) {
    this.flags = is ? this.flags | IN_BATCH : this.flags & ~IN_BATCH;
  }

  /** Whether the entry was used since the eviction clock's hand last passed it. */
  get hot(): boolean {
    return (this.flags & HOT) !== 0;
  }

  set hot(is: boolean) {
    this.flags = is ? this.flags | HOT : this.flags & ~HOT;
  }

  /**
   * Whether background work such as eviction has finished with the key, and nothing has requested it since.
   * Such an entry leaves the cache as soon as it is unpinned.
   */
  get passing(): boolean {
    return (this.flags & PASSING) !== 0;
  }

  set passing(is: boolean) {
    this.flags = is ? this.flags | PASSING : this.flags & ~PASSING;
  }

  /** Whether the key's record on disk, or the body of its large value, was found to be damaged. */
  get corrupt(): boolean {
    return (this.flags & CORRUPT) !== 0;
  }

  set corrupt(is: boolean) {
    this.flags = is ? this.flags | CORRUPT : this.flags & ~CORRUPT;
  }

  /** Whether the record is damaged and no other replica has a copy to replace it. */
  get lost(): boolean {
    return (this.flags & LOST) !== 0;
  }

  set lost(is: boolean) {
    this.flags = is ? this.flags | LOST : this.flags & ~LOST;
  }

  /**
   * Whether the key has a pending consensus proposal, so that a newer record may already exist and readers
   * must wait. See `StoreListener.whenRecordSettles`.
   */
  get unsettled(): boolean {
    return (this.flags & UNSETTLED) !== 0;
  }

  set unsettled(is: boolean) {
    this.flags = is ? this.flags | UNSETTLED : this.flags & ~UNSETTLED;
  }

  /** Whether the row cache holds exactly this record. */
  get inRows(): boolean {
    return (this.flags & IN_ROWS) !== 0;
  }

  set inRows(is: boolean) {
    this.flags = is ? this.flags | IN_ROWS : this.flags & ~IN_ROWS;
  }

  /**
   * Whether the last put kept the key's expiry index row, which is in the log and due no later than the
   * record's expiry. The commit then writes no new index row. See `GroupCommit.moveExpiries`.
   */
  get indexed(): boolean {
    return (this.flags & INDEXED) !== 0;
  }

  set indexed(is: boolean) {
    this.flags = is ? this.flags | INDEXED : this.flags & ~INDEXED;
  }

  /** The error reply that says why the load that just ended failed, or null if it succeeded. */
  get loadFailure(): string | null {
    if (this.loadError !== null) return `ERR read failed: ${this.loadError.message}`;
    if (!this.corrupt) return null;
    return this.lost ? DAMAGED_VALUE_ERROR : DAMAGED_TEXT;
  }

  constructor(
    readonly db: number,
    /** It changes only while the store rehashes (`RowSlotLocator`). */
    public slot: number,
    readonly key: string,
  ) {
    this.signedHash = fnv1a(key) | 0;
  }

  /** Whether `StoreListener.commitRecord` needs the encoded record. */
  get needsBytes(): boolean {
    return false;
  }

  /**
   * Called when the entry's record is discarded, as after a failed write, so that a subclass can clear its
   * own state.
   */
  reset(): void {}
}

/**
 * The memory that an entry takes beyond its key and payload, in bytes. Measured with half a million entries.
 */
const ENTRY_OVERHEAD = 250;
/** The extra bytes of memory for a record that is not a `SingleVersionRecord`. */
const GENERAL_OVERHEAD = 170;
/** The extra bytes of memory for the optional stamps and context of a `SingleVersionRecord`. */
const STAMPS_OVERHEAD = 96;
const CONTEXT_OVERHEAD = 48;

/** The extra bytes of memory for a large value and its body. */
const LARGE_OVERHEAD = 1500;

/** The bytes of memory for each number in a context. Contexts grow as nodes join and leave. */
const CONTEXT_BYTES = 8;

/** `trim` gives up after meeting this many entries that it cannot evict. */
const MOST_SKIPPED = 32;

/** The pause between two sweeps for entries of absent keys, in ticks of the node: ten seconds. */
export const CACHE_SWEEP_INTERVAL_TICKS = 200;
/** A sweep visits this many entries in one tick, and continues in the next. */
const SWEPT_PER_TICK = 1000;

/**
 * A cache of records by key, bounded in bytes. It evicts with the CLOCK algorithm, in the Maps' insertion
 * order. A hit sets a bit, the hand clears the bit when it passes, and an entry without the bit is evicted.
 *
 * The hand is a long-lived iterator. A new iterator would have to skip every entry deleted since the Map was
 * last rehashed, so each eviction would take time in proportion to the cache's size.
 */
export class RecordCache {
  bytes = 0;
  size = 0;
  /**
   * Entries whose large values have many changes since their last checkpoint, maintained by
   * `LargeValueCheckpointScheduler`. Unless the cache's limit is 0, they stay cached until the next
   * checkpoint, because each load would have to replay the journal.
   */
  readonly unsaved = new Set<RecordCacheEntry>();
  /** The memory of the unsaved tree nodes of the `unsaved` entries, as measured at the last tick. */
  unsavedBytes = 0;
  /** The databases whose new entries begin as `unsettled`, because a pending proposal flushes them. */
  readonly unsettledDbs = new Set<number>();
  private readonly dbs: Map<string, RecordCacheEntry>[] = [];
  readonly readIndex = new CacheEntryLookupTable<RecordCacheEntry>();
  private hand: Iterator<RecordCacheEntry> = [].values();
  /** The database whose entries the clock hand is passing over. */
  private handDb = -1;
  private hasHandMoved = false;
  /**
   * False if no entry says that its key has no record, other than those that the running sweep will visit.
   */
  private mayHaveAbsent = false;
  private readonly sweeps = this.sweepAbsent();
  /**
   * The page cache. It shares the cache's size limit with the records: it gets half, plus whatever the
   * records leave unused. Unsaved tree nodes can reduce its share to a quarter.
   */
  readonly pages = new PageCache(
    () => {
      const limit = this.limit();
      const ofRecords = Math.min(this.bytes, Math.max(limit / 2, this.unsavedBytes));
      return Math.max(limit / 4, limit - ofRecords);
    },
    () => this.limit(),
    () => this.unsavedBytes,
  );

  constructor(
    readonly limit: () => number,
    private readonly uncached: UncachedRecordSummary,
    private readonly rows: RowCache,
    /** Removes flushed versions from a record. Returns null if nothing is left. */
    private readonly admit: (db: number, record: KeyRecord) => KeyRecord | null,
    private readonly Entry = RecordCacheEntry,
    private readonly slots = new RowSlotLocator(),
  ) {}

  get(db: number, key: string): RecordCacheEntry | undefined {
    return this.dbs[db]?.get(key);
  }

  getOrMake(db: number, slot: number, key: string): RecordCacheEntry {
    this.dbs[db] ??= new Map();
    const map = this.dbs[db];
    let entry = map.get(key);
    if (entry === undefined) {
      // Copy the key. It may be a slice of a forwarded command, and would keep the whole command in memory as
      // long as the entry lives.
      entry = new this.Entry(db, this.slots.of(key, slot), detachedStringCopy(key));
      entry.bytes = ENTRY_OVERHEAD + key.length;
      this.bytes += entry.bytes;
      this.size++;
      map.set(entry.key, entry);
      if (this.unsettledDbs.size > 0) entry.unsettled = this.unsettledDbs.has(db);
      if (this.uncached.lacks(entry.hash)) entry.record = null;
      // The row cache does not know in which slot a record lies.
      else if (!this.slots.isUnsure(key, entry.slot)) this.fetch(entry);
      this.mayHaveAbsent = true;
    }
    entry.hot = true;
    entry.passing = false;
    return entry;
  }

  /** Like `getOrMake`, but faster for a key that was read before and is far from the processor's cache. */
  getForRead(db: number, slot: number, key: string): RecordCacheEntry {
    const known = this.readIndex.find(db, key);
    const entry = known ?? this.getOrMake(db, slot, key);
    if (known === undefined) this.readIndex.add(entry, this.size);
    entry.hot = true;
    entry.passing = false;
    return entry;
  }

  private fetch(entry: RecordCacheEntry): void {
    const record = this.rows.find(entry);
    if (record === undefined) return;
    const left = this.admit(entry.db, record);
    this.replace(entry, left);
    entry.inRows = left === record;
  }

  replace(entry: RecordCacheEntry, record: KeyRecord | null): void {
    entry.record = record;
    if (record === null) this.mayHaveAbsent = true;
    entry.inBatch = false;
    entry.inRows = false;
    this.resize(entry);
  }

  /** Recomputes the entry's memory size. The saved pages of a large value are counted in `pages` instead. */
  resize(entry: RecordCacheEntry): void {
    const { record } = entry;
    let bytes = ENTRY_OVERHEAD + entry.key.length;
    if (record instanceof SingleVersionRecord) {
      bytes += record.payload.length + (record.stamps === undefined ? 0 : STAMPS_OVERHEAD);
      if (record.writerCount > 1) bytes += CONTEXT_OVERHEAD + 2 * record.writerCount * CONTEXT_BYTES;
    } else if (record != null) {
      bytes += GENERAL_OVERHEAD + record.context.length * CONTEXT_BYTES;
      for (const version of record.siblings)
        bytes +=
          version instanceof LargeVersion
            ? LARGE_OVERHEAD + version.collection.elements.unsavedBytes
            : version.payload.length;
    }
    this.bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  }

  /** Resets the entry to "not read yet", for example after its record could not be written. */
  forget(entry: RecordCacheEntry): void {
    entry.record = undefined;
    entry.inRows = false;
    leaveBody(entry);
    entry.reset();
    this.uncached.doubt(entry.db);
    this.uncached.addKey(entry.hash);
  }

  entriesOf(db: number, most: number): RecordCacheEntry[] | undefined {
    if ((this.dbs[db]?.size ?? 0) > most) return undefined;
    return [...(this.dbs[db]?.values() ?? [])];
  }

  /** The visitor may evict the entry. */
  forEachOf(db: number, visit: (entry: RecordCacheEntry) => void): void {
    for (const entry of this.dbs[db]?.values() ?? []) visit(entry);
  }

  count(isSo: (entry: RecordCacheEntry) => boolean): number {
    let count = 0;
    this.forEach((entry) => void (isSo(entry) && count++));
    return count;
  }

  forEach(visit: (entry: RecordCacheEntry) => void): void {
    for (const db of this.dbs.keys()) this.forEachOf(db, visit);
  }

  /**
   * Evicts entries until the cache fits its limit. It stops early after one full pass, or after meeting
   * `MOST_SKIPPED` entries that it cannot evict; the next call continues there. A large command pins all its
   * keys at once, and passing over them at each unpin would take quadratic time.
   */
  trim(): void {
    const bound = this.limit();
    if (this.pages.bytes > 0) this.pages.trim();
    const limit = bound - this.pages.bytes;
    for (
      let left = this.size, skipped = 0;
      left > 0 && skipped < MOST_SKIPPED && this.bytes > limit;
      left--
    ) {
      const entry = this.next();
      const isKept = entry.pins > 0 || (entry.body !== null && bound > 0 && this.unsaved.has(entry));
      if (isKept) skipped++;
      if (entry.hot || isKept) entry.hot = false;
      else this.remove(entry);
    }
  }

  /**
   * Visits the next `count` entries, and evicts the unpinned ones whose key is known to have no record, or
   * whose record fits into the row cache.
   */
  pack(count: number): void {
    for (let left = count; left > 0 && this.size > 0; left--) {
      const entry = this.next();
      if (entry.pins === 0 && (entry.record === null || fitsRowCache(entry))) this.remove(entry);
    }
  }

  tick(): void {
    this.sweeps.next();
    this.pages.tick();
    // An iterator that stands still keeps each table that its Map has replaced since, with all entries.
    if (!this.hasHandMoved) this.hand.next();
    this.hasHandMoved = false;
  }

  /**
   * Evicts the entries of keys that have no record and were not used between two sweeps. Otherwise a job
   * queue, whose keys never come back, would fill the cache with them. Yields at the end of each tick's work.
   */
  private *sweepAbsent(): Generator<void, never> {
    for (let visited = 0; ;) {
      for (let ticks = 0; ticks < CACHE_SWEEP_INTERVAL_TICKS || !this.mayHaveAbsent; ticks++) yield;
      this.mayHaveAbsent = false;
      for (const map of this.dbs) {
        // Leave new entries to the next sweep, or this one might never end.
        let left = map?.size ?? 0;
        for (const entry of map?.values() ?? []) {
          if (entry.record === null) this.ageAbsent(entry);
          if (++visited % SWEPT_PER_TICK === 0) yield;
          if (--left === 0) break;
        }
      }
    }
  }

  private ageAbsent(entry: RecordCacheEntry): void {
    if (entry.pins === 0 && !entry.hot) return this.remove(entry);
    entry.hot = false;
    this.mayHaveAbsent = true;
  }

  /** Evicts an entry, which must not be pinned. */
  remove(entry: RecordCacheEntry): void {
    this.uncached.leaves(entry);
    this.rows.leaves(entry);
    if (entry.body !== null) leaveBody(entry);
    this.dbs[entry.db].delete(entry.key);
    this.readIndex.remove(entry);
    this.bytes -= entry.bytes;
    this.size--;
  }

  /**
   * Advances the clock hand, wrapping around, and returns the entry under it. The cache must not be empty.
   */
  private next(): RecordCacheEntry {
    this.hasHandMoved = true;
    for (;;) {
      const { done, value } = this.hand.next();
      if (done !== true) return value;
      this.handDb = (this.handDb + 1) % this.dbs.length;
      this.hand = (this.dbs[this.handDb] ?? new Map<string, RecordCacheEntry>()).values();
    }
  }
}

/** Detaches the entry's bodies and evicts their pages. The next load creates new objects for them. */
function leaveBody(entry: RecordCacheEntry): void {
  for (const { paged } of listLargeValueBodies(entry.body)) {
    if (paged === undefined) continue;
    paged.isCurrent = false;
    paged.unload();
  }
  entry.body = null;
}

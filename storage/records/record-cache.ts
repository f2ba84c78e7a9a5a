import { copyOf, fnv1a, type KeyRecord, LargeVersion, SingleRecord } from '../values/index.js';
import { bodiesOf, type StoredBody } from './bodies.js';
import { PageCache } from './page-cache.js';
import { isShort, type RowCache } from './row-cache.js';
import type { Uncached } from './uncached.js';

/**
 * How much a reader has to know about the pending proposals of a key (`cluster/consensus`).
 *
 * - `stored`: each one is merged into the key's record, or dropped.
 * - `final`: the outcome of each one is known.
 * - `acknowledged`: the outcome of each one that this node has voted for is known.
 */
export type Certainty = 'stored' | 'final' | 'acknowledged';

/** `isCertain` is false if the wait took too long. `unwritten`: chosen versions that the key's record lacks. */
export type WhenCertain = (isCertain: boolean, unwritten?: KeyRecord | null) => void;

/** Told when a record it asked for has come from the disk (or could not). */
export interface LoadWaiter {
  loaded(entry: RecordEntry): void;
}

/** What a client is told of a key whose damaged record nobody can make good. */
export const LOST_TEXT =
  'ERR the stored value of this key is damaged (its checksum does not match) and no other replica has it';
const DAMAGED_TEXT =
  'NOQUORUM the stored value of this key is damaged here, and not all its other home replicas can be asked for it';

// Bits of `RecordEntry.flags`.
const IN_BATCH = 1 << 0;
const HOT = 1 << 1;
const PASSING = 1 << 2;
const CORRUPT = 1 << 3;
const LOST = 1 << 4;
const UNSETTLED = 1 << 5;
const IN_ROWS = 1 << 6;
const INDEXED = 1 << 7;
/** The lowest bit that a subclass may use. */
export const FREE_FLAG = 1 << 8;

/** A key's place in the cache. There are millions: what is true or false is a bit, and no number is boxed. */
export class RecordEntry {
  /** undefined: not read from disk yet. null: the key has no record. */
  record: KeyRecord | null | undefined = undefined;
  /** The group commit that carries the latest record; below `committedSeq` the entry is clean. */
  dirtySeq = 0;
  /** The rows that a large collection has beside its record. */
  body: StoredBody | null = null;
  /** While above 0 the entry stays cached. */
  pins = 0;
  loadError: Error | null = null;
  waiters: LoadWaiter[] | null = null;
  bytes = 0;
  protected flags = HOT;
  private readonly signedHash: number;

  get hash(): number {
    return this.signedHash >>> 0;
  }

  /** The record's row is already in the batch of the group that is to carry it. */
  get inBatch(): boolean {
    return (this.flags & IN_BATCH) !== 0;
  }

  set inBatch(is: boolean) {
    this.flags = is ? this.flags | IN_BATCH : this.flags & ~IN_BATCH;
  }

  /** Read since the last turn of the eviction clock. */
  get hot(): boolean {
    return (this.flags & HOT) !== 0;
  }

  set hot(is: boolean) {
    this.flags = is ? this.flags | HOT : this.flags & ~HOT;
  }

  /** Nobody has asked for it since it was deleted for good: it goes as soon as it is not in use. */
  get passing(): boolean {
    return (this.flags & PASSING) !== 0;
  }

  set passing(is: boolean) {
    this.flags = is ? this.flags | PASSING : this.flags & ~PASSING;
  }

  /** The record on disk failed its checksum. */
  get corrupt(): boolean {
    return (this.flags & CORRUPT) !== 0;
  }

  set corrupt(is: boolean) {
    this.flags = is ? this.flags | CORRUPT : this.flags & ~CORRUPT;
  }

  /** It did, and nobody else has a record of the key that could take its place. */
  get lost(): boolean {
    return (this.flags & LOST) !== 0;
  }

  set lost(is: boolean) {
    this.flags = is ? this.flags | LOST : this.flags & ~LOST;
  }

  /** A newer record may exist already, so readers wait: see `StoreListener.whenRecordSettles`. */
  get unsettled(): boolean {
    return (this.flags & UNSETTLED) !== 0;
  }

  set unsettled(is: boolean) {
    this.flags = is ? this.flags | UNSETTLED : this.flags & ~UNSETTLED;
  }

  /** The row cache has this very record. */
  get inRows(): boolean {
    return (this.flags & IN_ROWS) !== 0;
  }

  set inRows(is: boolean) {
    this.flags = is ? this.flags | IN_ROWS : this.flags & ~IN_ROWS;
  }

  /** The log has a row of the expiry index that leads to the record in time: see `GroupCommit.moveExpiries`. */
  get indexed(): boolean {
    return (this.flags & INDEXED) !== 0;
  }

  set indexed(is: boolean) {
    this.flags = is ? this.flags | INDEXED : this.flags & ~INDEXED;
  }

  /** Why a load that has just ended brought no record: a whole error line, or null. */
  get loadFailure(): string | null {
    if (this.loadError !== null) return `ERR read failed: ${this.loadError.message}`;
    if (!this.corrupt) return null;
    return this.lost ? LOST_TEXT : DAMAGED_TEXT;
  }

  constructor(
    readonly db: number,
    readonly slot: number,
    readonly key: string,
  ) {
    this.signedHash = fnv1a(key) | 0;
  }

  /** Whether `StoreListener.commitRecord` needs the encoded record. */
  get needsBytes(): boolean {
    return false;
  }

  /** The store has dropped the record, so a subclass forgets what it knew about it. */
  reset(): void {}
}

/** What an entry costs beyond its key and payload, in bytes: measured on a heap of half a million entries. */
const ENTRY_OVERHEAD = 250;
/** And what a record costs besides that is not of the simplest kind. */
const GENERAL_OVERHEAD = 170;
/** And the parts that a `SingleRecord` may have. */
const STAMPS_OVERHEAD = 96;
const CONTEXT_OVERHEAD = 48;

/** And a large collection with its body. */
const LARGE_OVERHEAD = 1500;

/** And each number of its context: nodes that come and go make it long. */
const CONTEXT_BYTES = 8;

/** Entries in use that are met before a trim gives up. */
const MOST_IN_VAIN = 32;

/**
 * Records by key, bounded in bytes. Eviction is the CLOCK algorithm over the Maps' own order: a hit only sets a bit, which the hand takes
 * away when it comes by; an entry without it goes. The hand is an iterator that is kept: a new one has to step over everything that was
 * removed in front of it since the Map was last laid out anew, which would make each eviction as dear as half the cache is large.
 */
export class RecordCache {
  bytes = 0;
  size = 0;
  /** `BodyUpkeep`'s entries with a long journal. They stay until their checkpoint: each load would have to replay it. */
  readonly unsaved = new Set<RecordEntry>();
  /** What their nodes without a page took at the last tick. */
  unsavedBytes = 0;
  private readonly dbs: Map<string, RecordEntry>[] = [];
  private hand: Iterator<RecordEntry> = [].values();
  /** Whose entries the hand goes over. */
  private handDb = -1;
  /** It shares the bound with the records: each has half of it, and what the other leaves. Only `unsaved` entries may take more. */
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
    private readonly limit: () => number,
    private readonly uncached: Uncached,
    private readonly rows: RowCache,
    /** What is left of a record when what was flushed is taken out. */
    private readonly admit: (db: number, record: KeyRecord) => KeyRecord | null,
    private readonly Entry = RecordEntry,
  ) {}

  get(db: number, key: string): RecordEntry | undefined {
    return this.dbs[db]?.get(key);
  }

  getOrMake(db: number, slot: number, key: string): RecordEntry {
    this.dbs[db] ??= new Map();
    const map = this.dbs[db];
    let entry = map.get(key);
    if (entry === undefined) {
      // The key of a forwarded command is a part of it: the value it came with would stay as long as the entry, which outlives it.
      entry = new this.Entry(db, slot, copyOf(key));
      entry.bytes = ENTRY_OVERHEAD + key.length;
      this.bytes += entry.bytes;
      this.size++;
      map.set(entry.key, entry);
      if (this.uncached.lacks(entry.hash)) entry.record = null;
      else this.fetch(entry);
    }
    entry.hot = true;
    entry.passing = false;
    return entry;
  }

  private fetch(entry: RecordEntry): void {
    const record = this.rows.find(entry);
    if (record === undefined) return;
    const left = this.admit(entry.db, record);
    this.replace(entry, left);
    entry.inRows = left === record;
  }

  replace(entry: RecordEntry, record: KeyRecord | null): void {
    entry.record = record;
    entry.inBatch = false;
    entry.inRows = false;
    this.resize(entry);
  }

  /** Counts the entry anew. The saved pages of a large collection are counted in `pages`. */
  resize(entry: RecordEntry): void {
    const { record } = entry;
    let bytes = ENTRY_OVERHEAD + entry.key.length;
    if (record instanceof SingleRecord) {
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

  /** Back to "not read yet": for a record that could not be written. */
  forget(entry: RecordEntry): void {
    entry.record = undefined;
    entry.inRows = false;
    leaveBody(entry);
    entry.reset();
    this.uncached.doubt(entry.db);
    this.uncached.addKey(entry.hash);
  }

  entriesOf(db: number): RecordEntry[] {
    return [...(this.dbs[db]?.values() ?? [])];
  }

  count(isSo: (entry: RecordEntry) => boolean): number {
    let count = 0;
    this.forEach((entry) => void (isSo(entry) && count++));
    return count;
  }

  forEach(visit: (entry: RecordEntry) => void): void {
    for (const map of this.dbs) if (map) for (const entry of map.values()) visit(entry);
  }

  /**
   * Evicts until the bound holds, every entry was looked at once, or many in use were met: the next call goes on from there. All keys of a
   * large command are in use at once, and meeting each of them whenever one is given up would take the square of their number.
   */
  trim(): void {
    const bound = this.limit();
    if (this.pages.bytes > 0) this.pages.trim();
    const limit = bound - this.pages.bytes;
    for (let left = this.size, inVain = 0; left > 0 && inVain < MOST_IN_VAIN && this.bytes > limit; left--) {
      const entry = this.next();
      const isKept = entry.pins > 0 || (entry.body !== null && bound > 0 && this.unsaved.has(entry));
      if (isKept) inVain++;
      if (entry.hot || isKept) entry.hot = false;
      else this.remove(entry);
    }
  }

  /** Looks at the next entries, and moves those that are not in use into the row cache if that takes them. */
  pack(count: number): void {
    for (let left = count; left > 0 && this.size > 0; left--) {
      const entry = this.next();
      if (entry.pins === 0 && (entry.record === null || isShort(entry))) this.remove(entry);
    }
  }

  /** One that is not in use. */
  remove(entry: RecordEntry): void {
    this.uncached.leaves(entry);
    this.rows.leaves(entry);
    if (entry.body !== null) leaveBody(entry);
    this.dbs[entry.db].delete(entry.key);
    this.bytes -= entry.bytes;
    this.size--;
  }

  /** Moves the hand on, round and round; there is at least one entry. */
  private next(): RecordEntry {
    for (;;) {
      const { done, value } = this.hand.next();
      if (done !== true) return value;
      this.handDb = (this.handDb + 1) % this.dbs.length;
      this.hand = (this.dbs[this.handDb] ?? new Map<string, RecordEntry>()).values();
    }
  }
}

/** The next load makes another object for the body. */
function leaveBody(entry: RecordEntry): void {
  for (const { paged } of bodiesOf(entry.body)) {
    if (paged === undefined) continue;
    paged.isCurrent = false;
    paged.unload();
  }
  entry.body = null;
}

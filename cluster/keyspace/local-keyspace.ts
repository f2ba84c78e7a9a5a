import type { LiveKeyCounts } from '../../storage/indexes/index.js';
import {
  KEY_HASHES_PER_SLOT,
  type RecordCacheEntry,
  type RecordStore,
  SCAN_CURSOR_PAST_ALL_KEYS,
  scanCursorOf,
  visitRecords,
} from '../../storage/records/index.js';
import {
  type KeyRecord,
  SLOTS,
  STRING,
  type VersionType,
  visibleTypeAndExpiry,
} from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import {
  isKeyExistenceUnknown,
  type KeyExistsPredicate,
  type ScanPosition,
  scanLocalKeys,
} from '../healing/index.js';
import { TimeSlicedWork } from '../long-work.js';
import { CachedKeyNameLister } from './cached-names.js';
import type { UnsweptExpiredKeyCounter } from './expired-keys.js';
import { containsAllSubstrings, type SlotRangeScanRequest, scanPageFromKeyNameList } from './listed-scan.js';
import { type ScanPageCallback, scanKeysInSelectedSlots } from './slot-runs.js';

/** A seek costs as much as reading so many rows. */
const ROWS_PER_SEEK = 32;
/** A scan waits for at most so many cached keys to be listed, for each key that it asks for. */
const CACHED_PER_KEY = 200;

/** Lets scans find keys that a conflict policy shows although their newest version is deleted or expired. */
export interface ConflictPolicyKeyVisibility {
  /** Returns true if the database can contain keys that only a conflict policy makes visible. */
  concerns(db: number): boolean;
  isShown(db: number, key: string, record: KeyRecord, nowMs: number): boolean;
}

/** Tells whether the key counts are complete. The keys are recounted after an unclean shutdown. */
export interface KeyCountStatus {
  readonly known: boolean;
  /** False while the counts await a correction. */
  readonly isRight: boolean;
  /** Whether the slot's count may be wrong because of a damaged record. */
  isMiscounted(db: number, slot: number): boolean;
  miscountedIn(db: number): number[];
  whenCounted(run: () => void): void;
}

/** Lists and counts the keys on this node's own disk. */
export class LocalKeyspace {
  private readonly work: TimeSlicedWork;
  private readonly cached: CachedKeyNameLister;
  /** For each database, whether a conflict policy applied at its last scan. */
  private readonly hadPolicy: boolean[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly counts: LiveKeyCounts,
    private readonly counted: KeyCountStatus,
    private readonly expired: UnsweptExpiredKeyCounter,
    private readonly clock: Clock,
    private readonly byPolicy: ConflictPolicyKeyVisibility | undefined,
    /** Called when a scan of the rows fails with a disk error. */
    private readonly unreadable: (error: Error) => void,
  ) {
    this.work = new TimeSlicedWork(clock);
    this.cached = new CachedKeyNameLister(store, this.work);
  }

  /**
   * Lists keys from the database's list of names, and from the disk where the list has a gap. The next cursor
   * is 0 after the last slot of the keyspace.
   */
  scan(request: SlotRangeScanRequest, done: ScanPageCallback): void {
    const { db, from, count } = request;
    const { names } = this.store;
    const hasPolicy = this.byPolicy?.concerns(db) === true;
    // When a conflict policy begins to apply, drop the cached list of names. Earlier walks have skipped the
    // slots whose keys only that policy shows.
    if (hasPolicy && !this.hadPolicy[db]) names.drop(db);
    this.hadPolicy[db] = hasPolicy;
    const end: ScanPageCallback = (failure, next, keys) =>
      done(failure, next >= SCAN_CURSOR_PAST_ALL_KEYS ? 0 : next, keys);
    if (this.nextSlot(request, Math.floor(from / KEY_HASHES_PER_SLOT)) === undefined)
      return end(null, request.end * KEY_HASHES_PER_SLOT, []);
    this.cached.whenListed(db, from, CACHED_PER_KEY * count, () =>
      names.use(db).covers(from) ? this.fromList(request, end) : this.fromDisk(request, end),
    );
  }

  private fromList(request: SlotRangeScanRequest, done: ScanPageCallback): void {
    const { store } = this;
    const { failedSeq } = store;
    const { db, count, type, now = this.clock.now() } = request;
    const { keys, unsure, next, isAtGap } = scanPageFromKeyNameList(store.names.use(db), request, now);
    const isThere = this.thereIn(db, type, now);
    let isReadable = true;
    const judge = (entry: RecordCacheEntry): boolean => {
      const { key, record, corrupt } = entry;
      if (corrupt && isKeyExistenceUnknown(entry)) request.onDamaged?.(key);
      // A record that stays damaged is listed, as in a walk of the disk.
      if (record === undefined ? corrupt : isThere(key, record)) keys.push(key);
      isReadable = record !== undefined || corrupt;
      return isReadable;
    };
    const end = (): void => {
      if (!isReadable || store.failedSeq !== failedSeq) return this.fromDisk(request, done);
      if (!isAtGap) return done(null, next, keys);
      this.fromDisk({ ...request, from: next, count: count - keys.length }, (failure, further, more) =>
        done(failure, further, keys.concat(more)),
      );
    };
    // The list can be ahead of the log, so wait for pending writes. Then let other clients have a turn.
    const judged = (): void => store.whenSettled(() => this.work.soon(end));
    if (unsure.length === 0) judged();
    else visitRecords(store, unsure, judge, judged, true);
  }

  /** Walks the rows, and adds their names to the list. */
  private fromDisk(request: SlotRangeScanRequest, done: ScanPageCallback): void {
    const { store, counted } = this;
    const { db, from, end, count, type, texts = [], now = this.clock.now() } = request;
    // Do not fill the list of names while the key counts are known to be wrong. The walk may then skip keys,
    // and the list would lack them for good.
    const fill = counted.known && !counted.isRight ? undefined : store.names.beginFill(db);
    const scanned = (
      error: Error | null,
      keys: string[],
      place: ScanPosition | null,
      damaged: string[],
    ): void => {
      for (const key of damaged) if (containsAllSubstrings(key, texts)) request.onDamaged?.(key);
      const next = place === null ? end * KEY_HASHES_PER_SLOT : scanCursorOf(place);
      if (fill !== undefined) store.names.endFill(db, fill, from, error === null ? next : from);
      if (error === null)
        return done(
          null,
          next,
          keys.filter((key) => containsAllSubstrings(key, texts)),
        );
      this.unreadable(error);
      done(`ERR read failed: ${error.message}`, 0, []);
    };
    const slot = this.nextSlot(request, Math.floor(from / KEY_HASHES_PER_SLOT));
    if (slot === undefined) return scanned(null, [], null, []);
    const start = { slot, hash: Math.max(0, from - slot * KEY_HASHES_PER_SLOT) };
    const nextSlot = this.isSparse(db) ? (first: number) => this.nextSlot(request, first) : undefined;
    scanLocalKeys(store, db, start, end, count, this.thereIn(db, type, now), scanned, nextSlot, fill?.see);
  }

  private nextSlot({ db, end }: SlotRangeScanRequest, first: number): number | undefined {
    const isEmpty = this.emptyIn(db);
    for (let slot = first; slot < end; slot++) if (!isEmpty(slot)) return slot;
    return undefined;
  }

  /** Whether seeking to each slot of the database costs less than reading the rows of the other databases. */
  private isSparse(db: number): boolean {
    const keys = this.counts.total(db);
    return this.counted.known && this.counts.ofClients('total') > ROWS_PER_SEEK * keys;
  }

  /** Lists about `count` keys of the given slots. The next cursor is 0 when the slots have no more keys. */
  scanSlots(db: number, slots: readonly number[], count: number, done: ScanPageCallback): void {
    const marked = new Uint8Array(SLOTS);
    const isEmpty = this.emptyIn(db);
    for (const slot of slots) if (!isEmpty(slot)) marked[slot] = 1;
    scanKeysInSelectedSlots(
      marked,
      0,
      count,
      (from, end, left, scanned) => this.scan({ db, from, end, count: left }, scanned),
      done,
    );
  }

  /** Calls `run` once `size` would count at once. */
  whenCounted(run: () => void): void {
    this.counted.whenCounted(run);
  }

  /**
   * Splits slots into those that `size` counts rightly, and marks for those whose keys only a scan can count.
   * Ask it from within `whenCounted`, since the count that is awaited may fail.
   */
  splitByDoubt(db: number, slots: readonly number[]): { trusted: readonly number[]; doubted?: Uint8Array } {
    const miscounted = new Set(this.counted.miscountedIn(db));
    const trusted = miscounted.size === 0 ? slots : slots.filter((slot) => !miscounted.has(slot));
    if (trusted.length === slots.length) return { trusted };
    const doubted = new Uint8Array(SLOTS);
    for (const slot of slots) if (miscounted.has(slot)) doubted[slot] = 1;
    return { trusted, doubted };
  }

  /** Unless the count `isExact`, it includes expired keys. */
  size(
    db: number,
    slots: readonly number[],
    done: (keys: number, isExact: boolean) => void,
    now?: number,
  ): void {
    this.counted.whenCounted(() => {
      let keys = 0;
      if (slots.length === SLOTS) keys = this.counts.total(db);
      else for (const slot of slots) keys += this.counts.slot(db, slot);
      this.expired.count(db, slots, now ?? this.clock.now(), (expired, areAll) =>
        done(Math.max(0, keys - expired), areAll),
      );
    });
  }

  /**
   * Estimates how many consecutive slots contain `keys` keys, from the key density of the `held` slots that
   * this node stores.
   */
  slotsWith(db: number, keys: number, held: number): number {
    // Use a default if there is no basis for an estimate, as on a joining or leaving node.
    if (!this.counted.known || held === 0) return UNCOUNTED_SLOTS;
    const total = this.counts.total(db);
    return total === 0 ? SLOTS : Math.ceil((keys * held) / total);
  }

  /**
   * Tells whether a slot is known to have no keys in this database. Skipping such slots matters because
   * databases share the disk order, so a scan of a small one passes the keys of all others.
   */
  private emptyIn(db: number): (slot: number) => boolean {
    const { counted, counts } = this;
    const isCounted = counted.known && this.byPolicy?.concerns(db) !== true;
    return (slot) => isCounted && counts.slot(db, slot) === 0 && !counted.isMiscounted(db, slot);
  }

  thereIn(db: number, type: VersionType | undefined, now: number): KeyExistsPredicate {
    const { store, byPolicy } = this;
    return (key, record) => {
      if (record === null) return false;
      const shown = visibleTypeAndExpiry(record, now, store.writers);
      if (shown !== undefined) return type === undefined || shown.type === type;
      return type !== undefined && type !== STRING ? false : byPolicy?.isShown(db, key, record, now) === true;
    };
  }
}

const UNCOUNTED_SLOTS = 1024;

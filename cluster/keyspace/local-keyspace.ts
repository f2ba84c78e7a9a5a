import type { LiveCounts } from '../../storage/indexes/index.js';
import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import { type KeyRecord, presence, SLOTS, STRING, type VersionType } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import { ENOUGH_BYTES, type IsThere, type ScanPlace, scanLocal } from '../healing/index.js';
import { LongWork } from '../long-work.js';
import type { ExpiredKeys } from './expired-keys.js';

/**
 * The number of key hashes per slot. A scan cursor is the position of the next key: `slot * HASHES + hash`.
 */
export const HASHES = 2 ** 32;
/** The maximum number of runs of adjacent slots that are scanned for one answer. */
const MOST_STRETCHES = 256;
/** The number of cached keys examined in one slice of work. */
const CACHED_AT_ONCE = 2000;
/** A seek costs as much as reading so many rows. */
const ROWS_PER_SEEK = 32;
/**
 * Or as examining so many cached keys. A scan looks at the cache only if the database has at most
 * `MOST_CACHED`.
 */
const CACHED_PER_SEEK = 100;
const MOST_CACHED = 20_000;

/** Lets scans find keys that a conflict policy shows although their newest version is deleted or expired. */
export interface ShownByPolicy {
  /** Returns true if the database can contain keys that only a conflict policy makes visible. */
  concerns(db: number): boolean;
  isShown(db: number, key: string, record: KeyRecord, nowMs: number): boolean;
}

/** Tells whether the key counts are complete. The keys are recounted after an unclean shutdown. */
export interface Counted {
  readonly known: boolean;
  whenCounted(run: () => void): void;
}

/** The callback of a local scan. `next` is the cursor to continue from. */
export type LocalDone = (failure: string | null, keys: string[], next: number) => void;

/** Lists and counts the keys on this node's own disk. */
export class LocalKeyspace {
  private readonly work: LongWork;

  constructor(
    private readonly store: RecordStore,
    private readonly counts: LiveCounts,
    private readonly counted: Counted,
    private readonly expired: ExpiredKeys,
    private readonly clock: Clock,
    private readonly byPolicy: ShownByPolicy | undefined,
    /** Called when a scan of the rows fails with a disk error. */
    private readonly unreadable: (error: Error) => void,
  ) {
    this.work = new LongWork(clock);
  }

  /**
   * Visits a database's keys from the cache, which is ten times as fast as a disk scan. `isAll` is false if
   * the cache lacks some keys, there are more than `most`, or a commit failed meanwhile.
   */
  eachCached(
    db: number,
    most: number,
    visit: (key: string, place: ScanPlace) => void,
    done: (isAll: boolean) => void,
    type?: VersionType,
  ): void {
    const { store } = this;
    const entries = this.counts.total(db) > most ? undefined : store.allOf(db, 2 * most);
    if (entries === undefined) return done(false);
    const { failedSeq } = store;
    const isThere = this.thereIn(db, type);
    let isAll = true;
    const look = (entry: RecordEntry): void => {
      const { key, record } = entry;
      if (record === undefined) isAll = false;
      else if (isThere(key, record)) visit(key, entry);
    };
    // The cache can be ahead of the log, so report the result only once pending writes are logged.
    const end = (): void => store.whenSettled(() => done(isAll && store.failedSeq === failedSeq));
    this.work.each(entries, CACHED_AT_ONCE, look, end);
  }

  /**
   * Lists about `count` keys, starting at the given slot and hash and stopping before slot `end`. `type`
   * filters by value type. The next cursor is 0 after the last slot of the keyspace.
   */
  scan(
    db: number,
    slot: number,
    hash: number,
    end: number,
    count: number,
    done: LocalDone,
    type?: VersionType,
  ): void {
    const nextSlot = (start: number): number | undefined => {
      for (let next = start; next < end; next++) if (!this.isEmpty(db, next)) return next;
      return undefined;
    };
    const first = nextSlot(slot);
    if (first === undefined) return done(null, [], end === SLOTS ? 0 : end * HASHES);
    const from = first === slot ? { slot, hash } : { slot: first, hash: 0 };
    const scanned = (error: Error | null, keys: string[], next: ScanPlace | null): void => {
      if (error !== null) {
        this.unreadable(error);
        return done(`ERR read failed: ${error.message}`, [], 0);
      }
      const cursor = next === null ? end * HASHES : cursorOf(next);
      done(null, keys, cursor >= SLOTS * HASHES ? 0 : cursor);
    };
    const isSparse = this.isSparse(db);
    const fromDisk = (): void =>
      scanLocal(
        this.store,
        db,
        from,
        end,
        count,
        this.thereIn(db, type),
        scanned,
        isSparse ? nextSlot : undefined,
      );
    if (!isSparse) return fromDisk();
    const found: Placed[] = [];
    const visit = (key: string, place: ScanPlace): void => {
      if (cursorOf(place) >= cursorOf(from) && place.slot < end) found.push({ key, place });
    };
    const most = Math.min(MOST_CACHED, CACHED_PER_SEEK * count);
    this.eachCached(
      db,
      most,
      visit,
      (isAll) => (isAll ? scanned(null, ...firstOf(found, count)) : fromDisk()),
      type,
    );
  }

  /** Whether seeking to each slot of the database costs less than reading the rows of the other databases. */
  private isSparse(db: number): boolean {
    const keys = this.counts.total(db);
    return this.counted.known && this.counts.ofClients('total') > ROWS_PER_SEEK * keys;
  }

  /**
   * Lists about `count` keys of the given slots, which must be in ascending order. The next cursor is 0 when
   * the slots have no more keys.
   */
  scanSlots(db: number, slots: readonly number[], count: number, done: LocalDone): void {
    const found: string[] = [];
    let bytes = 0;
    let stretches = 0;
    const from = (start: number): void => {
      let at = start;
      while (at < slots.length && this.isEmpty(db, slots[at])) at++;
      if (at === slots.length) return done(null, found, 0);
      if (found.length >= count || bytes >= ENOUGH_BYTES || stretches++ === MOST_STRETCHES)
        return done(null, found, slots[at] * HASHES);
      let after = at + 1;
      while (slots[after] === slots[after - 1] + 1) after++;
      const end = slots[after - 1] + 1;
      this.scan(db, slots[at], 0, end, count - found.length, (failure, keys, next) => {
        if (failure !== null) return done(failure, [], 0);
        for (const key of keys) {
          found.push(key);
          bytes += key.length;
        }
        if (next !== 0 && next < end * HASHES) done(null, found, next);
        else from(after);
      });
    };
    from(0);
  }

  size(db: number, slots: readonly number[], done: (keys: number) => void): void {
    this.counted.whenCounted(() => {
      let keys = 0;
      if (slots.length === SLOTS) keys = this.counts.total(db);
      else for (const slot of slots) keys += this.counts.slot(db, slot);
      this.expired.count(db, slots, this.clock.now(), (expired) => done(Math.max(0, keys - expired)));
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
   * Returns true if the slot is known to have no keys in this database. Skipping such slots matters because
   * databases share the disk order, so a scan of a small one passes the keys of all others.
   */
  private isEmpty(db: number, slot: number): boolean {
    return this.counted.known && this.byPolicy?.concerns(db) !== true && this.counts.slot(db, slot) === 0;
  }

  private thereIn(db: number, type: VersionType | undefined): IsThere {
    const { store, byPolicy } = this;
    const now = this.clock.now();
    return (key, record) => {
      if (record === null) return false;
      const shown = presence(record, now, store.writers);
      if (shown !== undefined) return type === undefined || shown.type === type;
      return type !== undefined && type !== STRING ? false : byPolicy?.isShown(db, key, record, now) === true;
    };
  }
}

const UNCOUNTED_SLOTS = 1024;

interface Placed {
  readonly key: string;
  readonly place: ScanPlace;
}

function cursorOf({ slot, hash }: ScanPlace): number {
  return slot * HASHES + hash;
}

/** Returns what `scanLocal` would: the first keys in scan order, and the place of the next one. */
function firstOf(found: Placed[], count: number): [keys: string[], next: ScanPlace | null] {
  found.sort((a, b) => a.place.slot - b.place.slot || a.place.hash - b.place.hash);
  const keys: string[] = [];
  let bytes = 0;
  for (const { key, place } of found) {
    const isEnough = keys.length >= count || bytes >= ENOUGH_BYTES;
    if (isEnough && cursorOf(place) !== cursorOf(found[keys.length - 1].place)) return [keys, place];
    keys.push(key);
    bytes += key.length;
  }
  return [keys, null];
}

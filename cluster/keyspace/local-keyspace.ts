import type { LiveCounts } from '../../storage/indexes/index.js';
import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import { type KeyRecord, presence, SLOTS, STRING, type VersionType } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import { ENOUGH_BYTES, type IsThere, scanLocal } from '../healing/index.js';
import { LongWork } from '../long-work.js';

/**
 * The number of key hashes per slot. A scan cursor is the position of the next key: `slot * HASHES + hash`.
 */
export const HASHES = 2 ** 32;
/** The maximum number of runs of adjacent slots that are scanned for one answer. */
const MOST_STRETCHES = 256;
/** The number of cached keys examined in one slice of work. */
const CACHED_AT_ONCE = 2000;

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
  eachCached(db: number, most: number, visit: (key: string) => void, done: (isAll: boolean) => void): void {
    const { store } = this;
    const entries = this.counts.total(db) > most ? undefined : store.allOf(db);
    if (entries === undefined) return done(false);
    const { failedSeq } = store;
    const isThere = this.thereIn(db, undefined);
    let isAll = true;
    const look = ({ key, record }: RecordEntry): void => {
      if (record === undefined) isAll = false;
      else if (isThere(key, record)) visit(key);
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
    let first = slot;
    while (first < end && this.isEmpty(db, first)) first++;
    if (first === end) return done(null, [], end === SLOTS ? 0 : end * HASHES);
    const from = first === slot ? { slot, hash } : { slot: first, hash: 0 };
    scanLocal(this.store, db, from, end, count, this.thereIn(db, type), (error, keys, next) => {
      if (error !== null) {
        this.unreadable(error);
        return done(`ERR read failed: ${error.message}`, [], 0);
      }
      const cursor = next === null ? end * HASHES : next.slot * HASHES + next.hash;
      done(null, keys, cursor >= SLOTS * HASHES ? 0 : cursor);
    });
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
      if (slots.length === SLOTS) return done(this.counts.total(db));
      let keys = 0;
      for (const slot of slots) keys += this.counts.slot(db, slot);
      done(keys);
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

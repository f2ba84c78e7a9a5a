import type { LiveCounts } from '../../storage/indexes/index.js';
import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import { type KeyRecord, presence, SLOTS, STRING, type VersionType } from '../../storage/values/index.js';
import type { Clock } from '../environment.js';
import { ENOUGH_BYTES, type IsThere, scanLocal } from '../healing/index.js';
import { LongWork } from '../long-work.js';

/** A cursor is the place of the next key, slot and hash in one number. */
export const HASHES = 2 ** 32;
/** Stretches of neighbouring slots that are looked through for one answer. */
const MOST_STRETCHES = 256;
/** Cached keys looked at in one piece. */
const CACHED_AT_ONCE = 2000;

/** Where policies for concurrent versions make a key of what is none by its newest version. */
export interface ShownByPolicy {
  /** Whether there may be any in that database. */
  concerns(db: number): boolean;
  isShown(db: number, key: string, record: KeyRecord, nowMs: number): boolean;
}

/** Whether the counts of keys are complete: they are counted afresh after an unclean stop. */
export interface Counted {
  readonly known: boolean;
  whenCounted(run: () => void): void;
}

/** `next`: a cursor to go on from. */
export type LocalDone = (failure: string | null, keys: string[], next: number) => void;

/** The keys that this node's own disk holds, listed and counted. */
export class LocalKeyspace {
  private readonly work: LongWork;

  constructor(
    private readonly store: RecordStore,
    private readonly counts: LiveCounts,
    private readonly counted: Counted,
    private readonly clock: Clock,
    private readonly byPolicy: ShownByPolicy | undefined,
    /** A walk over the rows has ended in an error. */
    private readonly unreadable: (error: Error) => void,
  ) {
    this.work = new LongWork(clock);
  }

  /** Visits the keys without a walk over the disk, which takes ten times as long. Not `isAll`: the cache does not know them all, or they are more than `most`. */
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
    // What the cache is ahead of the log is not told before it is there.
    const end = (): void => store.whenSettled(() => done(isAll && store.failedSeq === failedSeq));
    this.work.each(entries, CACHED_AT_ONCE, look, end);
  }

  /** About `count` keys from that hash of that slot on, in the slots before `end`, perhaps of one type only; `next` is 0 at the end of all. */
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

  /** About `count` keys of these slots, which rise; `next` is 0 when that is all there is in them. */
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

  /** About how many slots, one after the other in the whole cluster, hold so many keys, where this node has `held` slots. */
  slotsWith(db: number, keys: number, held: number): number {
    // A node that joins, or leaves, has none to judge by.
    if (!this.counted.known || held === 0) return UNCOUNTED_SLOTS;
    const total = this.counts.total(db);
    return total === 0 ? SLOTS : Math.ceil((keys * held) / total);
  }

  /** All databases lie together on the disk: the way to a key of a small one leads past all keys of the others. */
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

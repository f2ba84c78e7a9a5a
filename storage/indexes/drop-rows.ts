import {
  type DataKey,
  dataKey,
  dataKeyFrom,
  expiryKey,
  loadAll,
  type RecordEntry,
  type RecordStore,
} from '../records/index.js';
import { expiriesOf, payloadBytes } from '../values/index.js';
import { walkRows } from './row-walk.js';
import type { SlotTrees } from './slot-trees.js';

/** Rows that go in one group commit, at most, and about so many bytes. */
const ROWS_AT_ONCE = 256;
const BYTES_AT_ONCE = 256 * 1024;
/** What a row costs beyond key and payload, about. */
const ROW_OVERHEAD = 60;

/** What became of some rows. */
export interface Dropped {
  /** Where to go on; null: these were the last. */
  readonly next: Buffer | null;
  /** The slots of rows that had to stay: once for each row. */
  readonly kept: readonly number[];
  readonly dropped: number;
  readonly bytes: number;
}

/**
 * Takes rows of these slots, which rise, off this node without a word to anybody, as if they had never been here: no tombstones are written. Some
 * at a time, from `from` on (null: the beginning); whoever calls goes on at `next`. What is left behind by a crash is found again. Slots between
 * them are walked over: see `nearby-slots.ts`.
 *
 * `mayGo` is asked about each record, once it is in the cache; its entry is pinned. A damaged one is an entry without a record. Rows of the
 * expiry index go with their records; those of tombstones are found to be stale by who walks them.
 */
export function dropRows(
  store: RecordStore,
  trees: SlotTrees,
  slots: readonly number[],
  from: Buffer | null,
  mayGo: (entry: RecordEntry) => boolean,
  done: (error: Error | null, dropped: Dropped) => void,
): void {
  const none = { next: from, kept: [], dropped: 0, bytes: 0 };
  store.whenSettled((failure) => {
    if (failure !== null) return done(failure, none);
    const sums = new Map(slots.map((slot) => [slot, { a: trees.slotA(slot), b: trees.slotB(slot) }]));
    const entries: RecordEntry[] = [];
    let bytes = 0;
    let next: Buffer | null = null;
    const visit = (row: DataKey, value: Buffer): boolean => {
      const { slot, db, hash, key } = row;
      const then = sums.get(slot);
      if (then === undefined) return true;
      if (entries.length === ROWS_AT_ONCE || bytes > BYTES_AT_ONCE) {
        next = dataKey(slot, db, hash, key);
        return false;
      }
      bytes += value.length;
      const entry = store.pin(db, slot, key);
      entries.push(entry);
      // What was put before this walk began is in the cache, or on the disk and found; what was put since has changed the sums.
      if (trees.slotA(slot) === then.a && trees.slotB(slot) === then.b) {
        store.found(entry, value);
        // A large collection, which has yet to be loaded, is enough for one step.
        if (entry.record === undefined) bytes += BYTES_AT_ONCE;
      }
      return true;
    };
    const range = { from: from ?? dataKeyFrom(slots[0]), to: dataKeyFrom(slots[slots.length - 1] + 1) };
    walkRows(store, range, visit, (error) => {
      if (error === null) return loadAll(store, entries, () => drop(store, entries, next, mayGo, done));
      for (const entry of entries) store.unpin(entry);
      done(error, none);
    });
  });
}

function drop(
  store: RecordStore,
  entries: readonly RecordEntry[],
  next: Buffer | null,
  mayGo: (entry: RecordEntry) => boolean,
  done: (error: Error | null, dropped: Dropped) => void,
): void {
  const kept: number[] = [];
  let bytes = 0;
  for (const entry of entries) {
    // One that could not be read now may be read another time.
    if (entry.loadError !== null || !mayGo(entry)) kept.push(entry.slot);
    else {
      bytes += ROW_OVERHEAD + entry.key.length + (entry.record == null ? 0 : payloadBytes(entry.record));
      dropOne(store, entry);
    }
    store.unpin(entry);
  }
  const dropped = entries.length - kept.length;
  store.whenSettled((error) => done(error, { next, kept, dropped, bytes }));
}

function dropOne(store: RecordStore, entry: RecordEntry): void {
  const { record, slot, db, hash, key } = entry;
  if (record === undefined) return store.adoptAbsence(entry);
  for (const version of record?.siblings ?? [])
    for (const expireAt of expiriesOf(version))
      store.putRow(expiryKey(expireAt, dataKey(slot, db, hash, key)), null);
  store.put(entry, null);
  entry.reset();
  // It is not to take the place of what clients ask for.
  entry.passing = true;
}

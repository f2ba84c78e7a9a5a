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

/** The most rows that one call of `dropRows` deletes. `BYTES_AT_ONCE` limits their approximate size. */
const ROWS_AT_ONCE = 256;
const BYTES_AT_ONCE = 256 * 1024;
/** The approximate size of a row in addition to its key and payload, in bytes. */
const ROW_OVERHEAD = 60;

/** The result of one call of `dropRows`. */
export interface Dropped {
  /** The key at which the next call continues, or null if no rows are left. */
  readonly next: Buffer | null;
  /**
   * The slot of each row that was kept, because `mayGo` refused it or it failed to load. A slot appears once
   * per row.
   */
  readonly kept: readonly number[];
  readonly dropped: number;
  readonly bytes: number;
}

/**
 * Deletes one batch of the given slots' rows from this node only, without writing tombstones. `slots` must be
 * ascending. Pass null as `from` at first, and then the `next` of the previous result. Rows that a crash
 * leaves behind are found by a later pass. Slots between the given ones are scanned but kept (see
 * `nearby-slots.ts`).
 *
 * `mayGo` decides for each record, which is cached and pinned at that time; a damaged record is an entry
 * without a record. Expiry index rows are deleted with their records. Index rows of tombstones are left for
 * their reader to discard as stale.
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
      // If the slot's Merkle sums are unchanged, nothing was written since the scan began, so the row can be
      // cached as read.
      if (trees.slotA(slot) === then.a && trees.slotB(slot) === then.b) {
        store.found(entry, value);
        // A large collection still has to be loaded, so it ends this batch.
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
    // Keep a record that failed to load, because a later attempt may succeed.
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
  // Mark the entry as short-lived, so that it does not evict records that clients use.
  entry.passing = true;
}

import { expiryRange, type RecordStore } from '../../../../storage/records/index.js';

/** Finds out whether this node has removed all keys that expired up to `unixMs`. */
export function hasSwept(store: RecordStore, unixMs: number, done: (isSwept: boolean) => void): void {
  store.whenSettled(() => {
    const iterator = store.iterate(expiryRange(unixMs));
    iterator.next(1, (error, rows) => iterator.close(() => done(error === null && rows.length === 0)));
  });
}

import { CORRUPT, decodeHead, decodeRecord, headOf, type KeyRecord, SLOTS } from '../../values/index.js';
import { type BodyRead, fileOf, readWholeBody } from '../body-reads.js';
import { type DataKey, dataKey, dataKeyFrom } from '../key-layout.js';
import type { RecordStore } from '../record-store.js';
import { behindRow, RangeView } from '../row-view.js';
import { behindAll, type DerivedSet, MANIFEST, UNSURE } from './derived-set.js';

/** The record is undefined if it is damaged or cannot be read. */
type RecordRead = (record: KeyRecord | null | undefined) => void;

/**
 * A snapshot of a set's keys and records, as they are in the log when it is created. It must be closed. Pages
 * are read in place, so its user needs a `Reclaimer.hold`.
 */
export class SetView {
  /** The rows `MANIFEST` and `UNSURE`, which together list all keys. */
  readonly keys: RangeView;
  private readonly records: RangeView;

  constructor(
    private readonly store: RecordStore,
    set: DerivedSet,
  ) {
    this.keys = new RangeView(store, set.range(MANIFEST, behindAll(UNSURE)));
    this.records = new RangeView(store, { from: dataKeyFrom(0), to: dataKeyFrom(SLOTS), aheadBytes: 1 }, 1);
  }

  /** A large value may still have flushed elements, which `RecordStore.admit` removes. */
  read({ db, slot, hash, key }: DataKey, done: RecordRead): void {
    const from = dataKey(slot, db, hash, key);
    this.records.read({ from, to: behindRow(from) }, (error, [row]) => {
      if (row === undefined) return done(error === null ? null : undefined);
      const record = decodeRecord(hash, this.store.writers, row.value, 0, row.value.length, true);
      if (record === CORRUPT) done(undefined);
      else this.withBodies({ db, slot, hash, key }, this.store.admit(db, record), done);
    });
  }

  close(): void {
    this.keys.close();
    this.records.close();
  }

  private withBodies(key: DataKey, record: KeyRecord | null, done: RecordRead): void {
    if (record === null) return done(null);
    const { store } = this;
    const head = headOf(record);
    if (head === undefined) return done(record);
    const goOn: BodyRead = (_, whole) => (whole ? this.withBodies(key, whole, done) : done(undefined));
    const decoded = decodeHead(head, store.writers);
    if (decoded.pages === undefined) return readWholeBody(store, key, record, head, store.writers, goOn);
    store.bodies.open(
      fileOf(store.bodies, key, decoded),
      record,
      head,
      decoded.pages,
      (error, whole, paged) => {
        // Only the record store may write to the body.
        paged.isCurrent = false;
        goOn(error, whole);
      },
    );
  }
}

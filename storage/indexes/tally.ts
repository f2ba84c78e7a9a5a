import { type DataKey, isPartlyFlushed, type RecordStore, type UnloggedRecord } from '../records/index.js';
import { bytesByHead, headOf, type KeyRecord } from '../values/index.js';
import { BodyWalk } from './live-bytes.js';
import type { Summaries } from './summaries.js';

/** Sums up the rows of a snapshot for a recount. Records that were not on the disk yet replace their rows. */
export class Tally {
  /** Measures the large values whose head records lack a size. The walk over the rows must wait for it. */
  readonly bodies: BodyWalk | undefined;
  /**
   * The slots with a large collection of which a flush has taken a part. Its head does not show whether any
   * element is left, so it counts as a key until the recount that measures it.
   */
  readonly overcounted = new Set<number>();
  private readonly newer = new Set<string>();

  constructor(
    private readonly store: RecordStore,
    readonly found: Summaries,
    ahead: readonly UnloggedRecord[],
    withBodies: boolean,
  ) {
    for (const { db, slot, hash, key, record } of ahead) {
      this.newer.add(`${db} ${key}`);
      found.changed(db, slot, hash, null, record ?? null, key);
    }
    this.bodies = withBodies ? new BodyWalk(store, (db, n) => found.counts.addBytes(db, n)) : undefined;
  }

  /** Returns the row's record, or null if it was flushed. */
  add(row: DataKey, value: Buffer): KeyRecord | null {
    // A damaged record still counts as a key until it is replaced.
    const record = this.store.readRow(row, value);
    if (record !== null && !this.newer.has(`${row.db} ${row.key}`)) this.count(row, record);
    return record;
  }

  private count(row: DataKey, record: KeyRecord): void {
    const { found, bodies } = this;
    found.changed(row.db, row.slot, row.hash, null, record, row.key);
    const head = headOf(record);
    if (head === undefined) return;
    // The size in the head record includes flushed elements, until the sweeper has rewritten the collection.
    if (bodies === undefined && isPartlyFlushed(record, this.store.flushedUpTo(row.db))) {
      found.counts.isMeasured = false;
      this.overcounted.add(row.slot);
    }
    if (bytesByHead(head) !== undefined) return;
    if (bodies === undefined) found.counts.isMeasured = false;
    else bodies.add(row, head);
  }
}

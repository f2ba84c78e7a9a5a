import type { Done } from '../engine/index.js';
import { type DataKey, isPartlyFlushed, type RecordStore, type UnloggedRecord } from '../records/index.js';
import { bytesByHead, headOf, type KeyRecord, SLOTS, UNKNOWN } from '../values/index.js';
import { FlushSurvivors } from './flush-survivors.js';
import { BodyWalk } from './live-bytes.js';
import type { Summaries } from './summaries.js';

/** Numbers the slots of all databases. */
export function slotId({ db, slot }: Pick<DataKey, 'db' | 'slot'>): number {
  return db * SLOTS + slot;
}

export function dbOf(id: number): number {
  return Math.floor(id / SLOTS);
}

/** Sums up the rows of a snapshot for a recount. Records that were not on the disk yet replace their rows. */
export class Tally {
  /** Measures the large values whose head records lack a size. The walk over the rows must wait for it. */
  readonly bodies: BodyWalk | undefined;
  /** The slots whose counts include a damaged record, by `slotId`. */
  readonly guessed = new Set<number>();
  private readonly survivors: FlushSurvivors;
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
    this.survivors = new FlushSurvivors(store, (row, record) => this.count(row, record));
    this.bodies = withBodies ? new BodyWalk(store, (db, n) => found.counts.addBytes(db, n)) : undefined;
  }

  /** Returns the row's record, or null if it was flushed. */
  add(row: DataKey, value: Buffer): KeyRecord | null {
    // A damaged record still counts as a key until it is replaced.
    const record = this.store.readRow(row, value);
    if (record === null || this.newer.has(`${row.db} ${row.key}`)) return record;
    if (record === UNKNOWN) this.guessed.add(slotId(row));
    if (isPartlyFlushed(record, this.store.flushedUpTo(row.db))) this.survivors.add(row, record);
    else this.count(row, record);
    return record;
  }

  /** Completes the sums after the walk over the rows has ended, perhaps with an `error`. */
  finish(error: Error | null, done: Done): void {
    const end: Done = (failure) => {
      this.survivors.close();
      this.bodies?.close();
      done(failure);
    };
    if (error !== null) end(error);
    else this.survivors.catchUp(end);
  }

  private count(row: DataKey, record: KeyRecord | null): void {
    if (record === null) return;
    const { found, bodies } = this;
    found.changed(row.db, row.slot, row.hash, null, record, row.key);
    const head = headOf(record);
    if (head === undefined) return;
    if (bytesByHead(head) !== undefined) return;
    if (bodies === undefined) found.counts.isMeasured = false;
    else bodies.add(row, head);
  }
}

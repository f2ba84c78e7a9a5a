import {
  behindRow,
  bodiesOf,
  type DataKey,
  dataKey,
  dataKeyFrom,
  metaKey,
  type RecordEntry,
  type RecordStore,
} from '../records/index.js';
import { CORRUPT, headOf, SLOTS, UnreadablePage } from '../values/index.js';
import { walkRows } from './row-walk.js';

/** While this row is there, each start begins a scrub. */
export const SCRUB_ROW = metaKey('scrub');
/** What one tick looks at: records, or elements of one collection. */
const ROWS_PER_TICK = 2048;
const ELEMENTS_PER_TICK = 8192;

interface Reading {
  /** Pinned, so that damage is reported for it. */
  readonly entry: RecordEntry;
  readonly items: Iterator<unknown>;
  readonly release: () => void;
}

/**
 * Reads every row of every large collection once, after a log has lost batches from its middle. A later head may then name rows that never reached
 * the disk. Repair compares only heads, so such a replica would count as a copy until a client read the hole.
 *
 * The scrub mends nothing: a read that fails reports the record as damaged.
 */
export class Scrub {
  /** The next data row; undefined: all were read. */
  private cursor: Buffer | undefined = dataKeyFrom(0);
  private reading: Reading | undefined;
  private isWaiting = false;

  constructor(
    private readonly store: RecordStore,
    public isDue: boolean,
  ) {}

  get isReading(): boolean {
    return this.isDue && this.cursor !== undefined;
  }

  /** `isMended`: no record is known to be damaged. A restart forgets those, so it has to scrub again. */
  tick(isMended: boolean): void {
    if (!this.isDue || this.isWaiting) return;
    if (this.reading !== undefined) this.readSome(this.reading);
    else if (this.cursor !== undefined) this.findNext(this.cursor);
    else if (isMended) {
      this.isDue = false;
      this.store.putRow(SCRUB_ROW, null);
    }
  }

  private findNext(from: Buffer): void {
    let found: DataKey | undefined;
    let next: Buffer | undefined;
    let rows = 0;
    const visit = (row: DataKey, value: Buffer): boolean => {
      const record = this.store.decodeRow(row, value);
      if (record !== null && record !== CORRUPT && headOf(record) !== undefined) found = row;
      else if (++rows < ROWS_PER_TICK) return true;
      next = keyOf(row);
      return false;
    };
    this.isWaiting = true;
    walkRows(this.store, { from, to: dataKeyFrom(SLOTS) }, visit, (error) => {
      this.isWaiting = false;
      if (error !== null) return;
      this.cursor = next;
      if (found !== undefined) this.open(found);
    });
  }

  /** The load reads the roots and the journal. */
  private open({ db, slot, key }: DataKey): void {
    const { store } = this;
    const entry = store.pin(db, slot, key);
    const loaded = (): void => {
      this.isWaiting = false;
      if (entry.record === undefined) return this.close(entry, entry.corrupt);
      const trees = bodiesOf(entry.body).flatMap(({ paged }) => paged?.savedTrees ?? []);
      this.reading = { entry, items: itemsIn(trees), release: store.bodies.hold(entry.record) };
      this.readSome(this.reading);
    };
    this.isWaiting = true;
    if (entry.record !== undefined) loaded();
    else store.load(entry, { loaded });
  }

  private readSome({ entry, items }: Reading): void {
    try {
      for (let i = 0; i < ELEMENTS_PER_TICK; i++) if (items.next().done) return this.close(entry, true);
    } catch (error) {
      if (!(error instanceof UnreadablePage)) throw error;
      // The next load of the record tells whether it is damaged.
      this.close(entry, false);
    }
  }

  private close(entry: RecordEntry, isDone: boolean): void {
    if (isDone) this.cursor = behindRow(keyOf(entry));
    this.reading?.release();
    this.reading = undefined;
    this.store.unpin(entry);
  }
}

function keyOf({ slot, db, hash, key }: DataKey): Buffer {
  return dataKey(slot, db, hash, key);
}

function* itemsIn(trees: readonly Iterable<unknown>[]): Iterator<unknown> {
  for (const tree of trees) yield* tree;
}

import { type Done, type Entry, readRows } from '../engine/index.js';
import {
  allElements,
  bodyKey,
  type DataKey,
  elementRange,
  parseElementKey,
  RangeView,
  type RecordStore,
  walkOf,
} from '../records/index.js';
import {
  ageOf,
  bytesByHead,
  bytesOf,
  decodeElement,
  decodeHead,
  elementBytes,
  headerBytes,
  isHead,
  type KeyRecord,
  SingleRecord,
  TOMBSTONE,
  type Version,
} from '../values/index.js';

/**
 * The bytes charged for each key in addition to its name and value. This is about the overhead of its row.
 */
export const KEY_OVERHEAD = 64;
const ROWS_AT_ONCE = 1000;

/**
 * Returns the size that a live key counts toward `maxmemory`. Of concurrent values only the newest counts. A
 * large value counts without its elements if only its head record was read and that stores no size;
 * `BodyWalk` measures those of the old layout without pages.
 */
export function liveBytes(keyBytes: number, record: KeyRecord): number {
  if (record instanceof SingleRecord && !isHead(record))
    return KEY_OVERHEAD + keyBytes + record.payload.length;
  const version = record.siblings.find(({ type }) => type !== TOMBSTONE);
  if (version === undefined) return KEY_OVERHEAD + keyBytes;
  return KEY_OVERHEAD + keyBytes + (isHead(version) ? (bytesByHead(version) ?? 0) : bytesOf(version));
}

/** Measures large collections that store one row per element, as of the moment at which it is created. */
export class BodyWalk {
  private readonly view: RangeView;
  private readonly queue: (readonly [row: DataKey, head: Version])[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly measured: (db: number, bytes: number) => void,
  ) {
    this.view = new RangeView(store, allElements());
  }

  /** Queues for measuring a collection whose head record a scan of the same moment has reached. */
  add(row: DataKey, head: Version): void {
    this.queue.push([row, head]);
  }

  /** Measures all queued collections. */
  catchUp(done: Done): void {
    // Rows that were read ahead come at once. A recursion for each collection would overflow the stack.
    let isWaiting = false;
    while (!isWaiting && this.queue.length > 0) {
      let isMeasured = false;
      this.measure(...this.queue.shift()!, (error) => {
        if (error !== null) done(error);
        else if (isWaiting) this.catchUp(done);
        else isMeasured = true;
      });
      isWaiting = !isMeasured;
    }
    if (!isWaiting) done(null);
  }

  private measure(row: DataKey, version: Version, done: Done): void {
    const { store } = this;
    const head = decodeHead(version, store.writers);
    let bytes = 0;
    let expires = false;
    const count = ({ key, value }: Entry): void => {
      const { name, place } = parseElementKey(key);
      const element = decodeElement(name, place, value, store.writers);
      if (element === undefined || ageOf(element) <= store.flushedUpTo(row.db)) return;
      bytes += elementBytes(name, element);
      expires ||= element.expireAt !== 0;
    };
    readRows(walkOf(this.view, elementRange(bodyKey(row, head.body))), ROWS_AT_ONCE, count, (error) => {
      if (error === null) this.measured(row.db, headerBytes(head, expires) + bytes);
      done(error);
    });
  }

  close(): void {
    this.view.close();
  }
}

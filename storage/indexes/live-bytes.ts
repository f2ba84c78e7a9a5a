import type { EngineIterator, Entry } from '../engine/index.js';
import { allElements, bodyKey, type DataKey, parseElementKey, type RecordStore } from '../records/index.js';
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

interface Body {
  readonly db: number;
  /** The key prefix of the rows that hold the collection's elements. */
  readonly prefix: Buffer;
  readonly head: Version;
  bytes: number;
  expires: boolean;
}

/**
 * Measures large collections that store one row per element. It runs alongside a scan of the records at the
 * same moment, since both are in the same key order.
 */
export class BodyWalk {
  private readonly iterator: EngineIterator;
  /**
   * The collections that are still to be measured. `catchUp` sorts them in reverse key order, and takes the
   * last.
   */
  private bodies: Body[] = [];
  private rows: readonly Entry[] = [];
  private at = 0;
  private finished = false;

  constructor(
    private readonly store: RecordStore,
    private readonly measured: (db: number, bytes: number) => void,
  ) {
    this.iterator = store.iterate(allElements());
  }

  /** Queues for measuring a collection whose head record the scan has reached. */
  add(row: DataKey, head: Version): void {
    const prefix = bodyKey(row, decodeHead(head, this.store.writers).body);
    this.bodies.push({ db: row.db, prefix, head, bytes: 0, expires: false });
  }

  /** Measures all queued collections, and skips the rows of other collections that come before them. */
  catchUp(done: (error: Error | null) => void): void {
    this.bodies.sort((a, b) => b.prefix.compare(a.prefix));
    while (this.bodies.length > 0) {
      if (this.at === this.rows.length && !this.finished) return this.fetch(done);
      const body = this.bodies.at(-1)!;
      const row: Entry | undefined = this.rows[this.at];
      const order = row === undefined ? -1 : body.prefix.compare(row.key.subarray(0, body.prefix.length));
      if (order === 0) this.count(body, row);
      if (order < 0) this.end(this.bodies.pop()!);
      else this.at++;
    }
    done(null);
  }

  close(done: () => void): void {
    this.iterator.close(done);
  }

  private fetch(done: (error: Error | null) => void): void {
    this.iterator.next(ROWS_AT_ONCE, (error, rows, finished) => {
      if (error !== null) return done(error);
      this.rows = rows;
      this.at = 0;
      this.finished = finished;
      this.catchUp(done);
    });
  }

  private count(body: Body, { key, value }: Entry): void {
    const { name, place } = parseElementKey(key);
    const element = decodeElement(name, place, value, this.store.writers);
    if (element === undefined || ageOf(element) <= this.store.flushedUpTo(body.db)) return;
    body.bytes += elementBytes(name, element);
    body.expires ||= element.expireAt !== 0;
  }

  private end({ db, head, bytes, expires }: Body): void {
    this.measured(db, headerBytes(decodeHead(head, this.store.writers), expires) + bytes);
  }
}

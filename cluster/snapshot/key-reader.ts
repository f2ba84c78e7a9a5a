import type { Entry } from '../../storage/engine/index.js';
import {
  behindRow,
  type DataKey,
  dataKeyFrom,
  INTERNAL_DB,
  largeOf,
  parseDataKey,
  type RecordStore,
  type SnapshotBodies,
} from '../../storage/records/index.js';
import {
  CORRUPT,
  decodeRecord,
  fnv1a,
  hasExpired,
  headOf,
  type KeyRecord,
  payloadBytes,
  SLOTS,
  TOMBSTONE,
  type Version,
  visible,
} from '../../storage/values/index.js';
import { type FlushMarks, merge, sameRecord } from '../versions/index.js';
import type { Source, Sources, Stretch } from './sources.js';

/** A batch ends with the large collection that brings it to so many bytes. */
const BATCH_BYTES = 256 * 1024;
const NO_ROWS = Buffer.alloc(0);

export interface SnapshotKey {
  /** As clients number it. */
  readonly db: number;
  readonly key: string;
  /** All versions. Reading a large collection may throw `UnreadablePage`. Some may have expired, or be tombstones. */
  readonly record: KeyRecord;
  /**
   * What a plain client sees. undefined: the newest sibling is a tombstone, and an older one lives. A large hash keeps its expired fields, which may be
   * all of them: the reader skips those up to `Snapshot.now`.
   */
  readonly shown: Version | undefined;
}

/** What belongs to the moment of a snapshot beside its rows. */
export interface Moment {
  /** Unix ms: every expiry is judged by it. */
  readonly now: number;
  readonly marks: FlushMarks;
  /** The stored database for each of the clients' numbers. */
  readonly databases: readonly number[];
}

/** With a failure there are no keys. */
export type Pulled = (failure: string | null, keys: readonly SnapshotKey[], finished: boolean) => void;

/** One source's row of a key. */
interface Copy extends Entry {
  readonly source: Source;
}

/**
 * Walks the views in the order of their rows, and merges what they hold of each key. Where a source fails, the walk goes on at the same key with
 * another.
 */
export class KeyReader {
  /** The first row that has not been fetched. */
  private from = dataKeyFrom(0);
  private stretch: Stretch | undefined;
  /** Fetched rows in their order; those from `at` on are not merged yet. */
  private copies: Copy[] = [];
  private at = 0;
  private readonly numbers: number[] = [];

  constructor(
    private readonly store: RecordStore,
    private readonly bodies: SnapshotBodies,
    private readonly sources: Sources,
    private readonly moment: Moment,
  ) {
    for (const [number, stored] of moment.databases.entries()) this.numbers[stored] = number;
  }

  /** Slots that are done. */
  get slots(): number {
    return (this.copies[this.at]?.key ?? this.from).readUInt16BE(1);
  }

  close(): void {
    this.bodies.close();
  }

  /** The collections of a batch can be read until the next call. */
  next(done: Pulled): void {
    this.bodies.release();
    if (this.at < this.copies.length || this.slots === SLOTS) return this.mergeSome([], 0, done);
    const stretch = this.stretch ?? this.sources.stretchFrom(this.slots);
    if (typeof stretch === 'string')
      return done(`ERR the snapshot cannot be completed: ${stretch}`, [], false);
    this.stretch = stretch;
    this.readRows(stretch, () => this.mergeSome([], 0, done));
  }

  /** Fetches rows of all sources, as far as each of them has been read. */
  private readRows({ sources, end }: Stretch, done: () => void): void {
    const range = { from: this.from, to: dataKeyFrom(end) };
    let copies: Copy[] = [];
    let reached = range.to;
    let hasFailed = false;
    let left = sources.length + 1;
    const fetched = (): void => {
      if (--left > 0) return;
      if (sources.length > 1)
        copies = copies.filter(({ key }) => key.compare(reached) < 0).sort((a, b) => a.key.compare(b.key));
      if (hasFailed) this.restartAt(range.from);
      else Object.assign(this, { copies, at: 0, from: reached });
      if (reached === range.to) this.stretch = undefined;
      done();
    };
    for (const source of sources) {
      source.rows.read(range, (error, rows, finished) => {
        hasFailed ||= error !== null;
        if (error !== null) this.sources.fail(source, error.message);
        for (const { key, value } of rows) copies.push({ key, value, source });
        const behind = finished || error !== null ? range.to : behindRow(rows.at(-1)!.key);
        if (behind.compare(reached) < 0) reached = behind;
        fetched();
      });
    }
    fetched();
  }

  private restartAt(row: Buffer): void {
    this.from = row;
    this.stretch = undefined;
    this.copies = [];
    this.at = 0;
  }

  /** Turns fetched rows into keys. `bytes`: of the large collections among `keys`. */
  private mergeSome(keys: SnapshotKey[], bytes: number, done: Pulled): void {
    while (this.at < this.copies.length && bytes < BATCH_BYTES) {
      const first = this.copies[this.at];
      const row = parseDataKey(first.key);
      const isOnly = this.stretch?.sources.length === 1 || !first.key.equals(this.keyAt(this.at + 1));
      const record = this.decode(row, first);
      if (record === undefined) break;
      if (isOnly && headOf(record) === undefined) {
        this.add(keys, row, this.moment.marks.admit(row.db, record));
        this.at++;
        continue;
      }
      // Copies without a body are merged at once: a call for each would fill the stack.
      let isNow = true;
      let isOver = false;
      let sum = bytes;
      this.mergeCopies(row, this.at, [], null, (merged) => {
        if (merged !== undefined) this.add(keys, row, merged);
        if (merged != null) sum += payloadBytes(merged);
        isOver = true;
        if (!isNow) this.mergeSome(keys, sum, done);
      });
      isNow = false;
      if (!isOver) return;
      bytes = sum;
    }
    done(null, keys, this.slots === SLOTS && !this.bodies.isInUse);
  }

  private keyAt(at: number): Buffer {
    return this.copies[at]?.key ?? NO_ROWS;
  }

  /** Merges the copies of the key at `this.at`, from `at` on, and moves behind them. undefined: a source has failed. */
  private mergeCopies(
    row: DataKey,
    at: number,
    seen: readonly KeyRecord[],
    merged: KeyRecord | null,
    done: (merged: KeyRecord | null | undefined) => void,
  ): void {
    if (!this.keyAt(this.at).equals(this.keyAt(at))) {
      this.at = at;
      return done(merged);
    }
    const copy = this.copies[at];
    const stored = this.decode(row, copy);
    if (stored === undefined) return done(undefined);
    const take = (whole: KeyRecord | null | undefined): void => {
      if (whole === undefined) return done(undefined);
      const left = whole && this.moment.marks.admit(row.db, whole);
      const both = merged && left ? merge(merged, left, this.store.writers) : (merged ?? left);
      this.mergeCopies(row, at + 1, [...seen, stored], both, done);
    };
    const head = headOf(stored);
    // The body of a flushed head may be gone.
    const isFlushed = head !== undefined && this.moment.marks.admit(row.db, stored) === null;
    if (isFlushed || seen.some((other) => sameRecord(other, stored))) take(null);
    else if (head === undefined) take(stored);
    else this.readBody(row, copy, stored, take);
  }

  private readBody(row: DataKey, copy: Copy, stored: KeyRecord, done: (whole?: KeyRecord) => void): void {
    const { source } = copy;
    const read = (error: Error | null, whole: KeyRecord | undefined): void => {
      if (error !== null) {
        this.sources.fail(source, error.message);
        this.restartAt(copy.key);
      } else if (whole === undefined) this.damaged(row, copy);
      // Concurrent versions may have a body each.
      if (whole !== undefined && headOf(whole) !== undefined) this.readBody(row, copy, whole, done);
      else done(whole);
    };
    this.bodies.read(source.rows, source.isOwn, row, stored, read);
  }

  /** undefined: the row is damaged. */
  private decode(row: DataKey, copy: Copy): KeyRecord | undefined {
    const { value, source } = copy;
    const isNamed = fnv1a(row.key) === row.hash;
    const record = isNamed
      ? decodeRecord(row.hash, this.store.writers, value, 0, value.length, true)
      : CORRUPT;
    if (record !== CORRUPT) return record;
    if (source.isOwn) this.store.listener.corrupt(row, value);
    this.damaged(row, copy);
    if (!isNamed) this.sources.failAll(`${source.name} has a record whose key is damaged`);
    return undefined;
  }

  private damaged({ slot, db, key }: DataKey, copy: Copy): void {
    const name = `${JSON.stringify(key.slice(0, 100))} in database ${this.numbers[db] ?? db}`;
    this.sources.fail(copy.source, `has a damaged record of the key ${name}`, slot);
    this.restartAt(copy.key);
  }

  private add(keys: SnapshotKey[], { db, key }: DataKey, record: KeyRecord | null): void {
    if (record === null || db === INTERNAL_DB) return;
    const { now } = this.moment;
    const large = largeOf(record);
    const shown =
      large === undefined || hasExpired(large, now) ? visible(record, now, this.store.writers) : large;
    if (shown === undefined && !hasLiveSibling(record, now)) return;
    keys.push({ db: this.numbers[db] ?? db, key, record, shown });
  }
}

function hasLiveSibling({ siblings }: KeyRecord, now: number): boolean {
  return siblings.length > 1 && siblings.some((one) => one.type !== TOMBSTONE && !hasExpired(one, now));
}

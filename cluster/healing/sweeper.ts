import { type Entry, sizeOf } from '../../storage/engine/index.js';
import {
  type DataKey,
  dataKeyFrom,
  expiryKey,
  expiryRange,
  INTERNAL_DB,
  isPartlyFlushed,
  jsonRow,
  metaKey,
  parseDataKey,
  parseExpiryKey,
  type RecordEntry,
  type RecordStore,
  visitRecords,
} from '../../storage/records/index.js';
import {
  CORRUPT,
  decodeRecord,
  encodedBytes,
  expiriesOf,
  firstFieldExpiry,
  type KeyRecord,
  makeRecord,
  SLOTS,
  swept,
  TOMBSTONE,
  type Version,
} from '../../storage/values/index.js';
import type { Clock } from '../environment.js';

/** An expired version is swept so long after its time, so that a replica whose clock runs ahead hides nothing still alive. */
const EXPIRY_GRACE_MS = 1000;
const SWEEP_EVERY_MS = 250;
/** The databases whose flushed records are being deleted. */
export const FLUSHING_ROW = metaKey('flushing');
/** A disk that has failed is tried again so often: each time the database may have to be opened anew. */
const PROBE_EVERY_MS = 1000;
/** Rows of the expiry index that are handled in one turn, when their records are cached, and with one commit: 5 ms or so. */
const ROWS_PER_STEP = 512;
/** One sweep in so many looks at the expiry index from its very beginning, should anything have been missed there: one a minute. */
const SWEEPS_PER_WHOLE_INDEX = 240;
/** Rows looked at in one sweep of what was flushed, and how long those may be that are read for it: what is left is done in the next. */
const ROWS_PER_SWEEP = 2000;
const BYTES_PER_SWEEP = 16 << 20;

/**
 * Clears in the background what is dead already for every reader: expired versions, found by the expiry index, lose their
 * payload and become tombstones of the same dot; flushed records are deleted.
 */
export class Sweeper {
  readonly counters = { expired: 0, flushed: 0 };
  /** A key of this node has expired. */
  onExpired: (entry: RecordEntry) => void = () => {};
  /** True: expired versions stay, since a followed Redis may have renewed them. */
  isHeld: () => boolean = () => false;
  /** Where the sweep of flushed records goes on; null when there is none to do. */
  private flushFrom: Buffer | null = null;
  /** Something was void in this walk: only one that finds nothing is the last, since what was cleared may not have been written. */
  private foundFlushed = false;
  private unswept = 0;
  /** Whose marks were raised since the last walk that found nothing. */
  private readonly flushedDbs = new Set<number>();
  private timer: unknown;
  private expiring = false;
  /**
   * The expiry index has nothing of earlier times, Unix ms. What was deleted from it the engine has to step over until it has merged its tables:
   * after a million expired keys each look from the beginning would take 50 ms.
   */
  private nothingBefore = 0;
  private sweeps = 0;
  private flushing = false;
  private stopped = false;
  private probeNextAt = 0;

  constructor(
    private readonly store: RecordStore,
    private readonly clock: Clock,
    /** See `OwnClock`: what was swept too early is gone on this node, and looks to the others like what they have. */
    private readonly isClockRight: () => boolean,
    /** Takes expired fields out of a hash; false: not now. */
    private readonly sweepFields: (entry: RecordEntry) => boolean,
    /** True: a version lives on by the expiry of a sibling, and is written anew. */
    private readonly renews: (entry: RecordEntry) => boolean,
  ) {}

  /** `flushing`: what was left to do of these databases when the node stopped. */
  start(flushing: readonly number[]): void {
    if (flushing.length > 0) this.flushed(flushing);
    this.planSweep();
  }

  private planSweep(): void {
    this.timer = this.clock.setTimer(SWEEP_EVERY_MS, this.sweep);
  }

  /** A version with this expiry (Unix ms) has been written: it may be over already. */
  expects(expireAt: number): void {
    if (expireAt < this.nothingBefore) this.nothingBefore = expireAt;
  }

  stop(): void {
    this.stopped = true;
    this.clock.clearTimer(this.timer);
  }

  /** No flushed records are being deleted. */
  get calm(): boolean {
    return !this.flushing && this.flushFrom === null;
  }

  /** About how many flushed keys are still on the disk; 0 only when none is. */
  get flushedLeft(): number {
    return this.calm ? 0 : Math.max(1, this.unswept);
  }

  /** The flush marks of these databases were raised: everything on disk is looked at once. */
  flushed(dbs: readonly number[], keys = 0): void {
    this.unswept += keys;
    for (const db of dbs) this.flushedDbs.add(db);
    this.store.putRow(FLUSHING_ROW, jsonRow([...this.flushedDbs]));
    this.walkAgain();
  }

  private walkAgain(): void {
    this.foundFlushed = false;
    this.flushFrom = dataKeyFrom(0);
  }

  private readonly sweep = (): void => {
    this.planSweep();
    if (this.store.writeError !== null) this.probe();
    if (this.store.writeError !== null) return;
    if (!this.expiring && this.isClockRight() && !this.isHeld()) this.sweepExpired();
    if (!this.flushing && this.flushFrom !== null) this.sweepFlushed();
  };

  private probe(): void {
    const now = this.clock.elapsed();
    if (now < this.probeNextAt) return;
    this.probeNextAt = now + PROBE_EVERY_MS;
    this.store.probe();
  }

  private sweepExpired(): void {
    if (this.sweeps++ % SWEEPS_PER_WHOLE_INDEX === 0) this.nothingBefore = 0;
    const until = this.clock.now() - EXPIRY_GRACE_MS;
    const { from, to } = expiryRange(until, Math.min(until, this.nothingBefore));
    // Taken back by what is written from now on, and by what has to stay.
    this.nothingBefore = until;
    this.expiring = true;
    this.sweepIndex(from, to);
  }

  /** A step begins when the one before it is in the log: so all goes as fast as the disk takes it, and never piles up. */
  private sweepIndex(from: Buffer, to: Buffer): void {
    const iterator = this.store.iterate({ from, to, keysOnly: true });
    iterator.next(ROWS_PER_STEP, (error, rows, finished) => {
      iterator.close(() => {
        if (error !== null || rows.length === 0) return this.endExpiring(error);
        if (this.isHeld()) {
          this.expects(0);
          return this.endExpiring(null);
        }
        const due = rows.map(({ key }) => parseExpiryKey(key));
        const visit = (entry: RecordEntry, i: number): boolean => {
          this.expire(entry, due[i].expireAt, rows[i].key);
          return true;
        };
        const keys = due.map(({ data }) => data);
        const settled = (failure: Error | null): void => {
          if (finished || failure !== null || this.stopped) this.endExpiring(failure);
          else this.sweepIndex(behind(rows[rows.length - 1].key), to);
        };
        visitRecords(this.store, keys, visit, () => this.store.whenSettled(settled), true);
      });
    });
  }

  /** What could not be read or written stays, and its turn comes again with the next timer. */
  private endExpiring(failure: Error | null): void {
    this.expiring = false;
    if (failure !== null) this.nothingBefore = 0;
  }

  /** `row` of the index, which led to the entry, goes with its versions of that time, but stays while the record cannot be read. */
  private expire(entry: RecordEntry, expireAt: number, row: Buffer): void {
    const { record } = entry;
    if (record?.siblings.some((version) => firstFieldExpiry(version) === expireAt)) {
      // The row goes with the version that takes the record's place.
      if (!this.sweepFields(entry)) this.expects(expireAt);
      return;
    }
    if (this.renews(entry)) return;
    const left = record == null ? undefined : withoutExpired(record, expireAt);
    if (left !== undefined) {
      this.store.put(entry, left);
      if (entry.db !== INTERNAL_DB) {
        this.counters.expired++;
        this.onExpired(entry);
      }
    }
    // What is lost never comes back.
    if (record !== undefined || entry.lost) this.store.reindex(entry, row);
    else this.expects(expireAt);
  }

  private sweepFlushed(): void {
    const from = this.flushFrom!;
    const iterator = this.store.iterate({ from, to: dataKeyFrom(SLOTS) });
    this.flushFrom = null;
    this.flushing = true;
    let rowsLeft = ROWS_PER_SWEEP;
    let bytesLeft = BYTES_PER_SWEEP;
    const step = (): void => {
      iterator.next(rowsLeft, (error, rows, finished) => {
        for (const row of rows) {
          this.clearFlushed(row);
          bytesLeft -= sizeOf(row);
        }
        rowsLeft -= rows.length;
        if (error === null && !finished && rowsLeft > 0 && bytesLeft > 0) return step();
        // A flush during this sweep starts it anew.
        if (error !== null) this.flushFrom ??= from;
        else if (!finished) this.flushFrom ??= behind(rows[rows.length - 1].key);
        else if (this.foundFlushed) this.walkAgain();
        else if (this.flushFrom === null) this.allFlushed();
        iterator.close(() => {
          this.flushing = false;
        });
      });
    };
    step();
  }

  private allFlushed(): void {
    this.flushedDbs.clear();
    this.unswept = 0;
    this.store.putRow(FLUSHING_ROW, null);
  }

  private clearFlushed({ key, value }: Entry): void {
    const row = parseDataKey(key);
    if (!this.flushedDbs.has(row.db)) return;
    const record = this.store.decodeRow(row, value);
    if (record === CORRUPT) this.dropDamaged(row);
    if (record === CORRUPT) return;
    const isWhole = record !== null && encodedBytes(record) === value.length;
    if (isWhole && !isPartlyFlushed(record, this.store.flushedUpTo(row.db))) return;
    this.foundFlushed = true;
    if (record !== null) return this.whenLoaded(row, (entry) => this.writeWhatIsLeft(entry));
    const expiries = this.expiriesOf(row, key, value);
    this.whenLoaded(row, (entry) => {
      if (entry.record !== null) return;
      this.counters.flushed++;
      this.unswept--;
      for (const one of expiries) this.store.putFirst(one, null);
      this.store.put(entry, null);
    });
  }

  /** Of a record only a part was flushed: see `FlushMarks.admit`, through which it came from the disk. */
  private writeWhatIsLeft(entry: RecordEntry): void {
    if (entry.record != null) this.store.put(entry, entry.record);
  }

  /** Rows of the expiry index that lead to what was flushed: the store does not know it any more, and they may not be due for a year. */
  private expiriesOf({ hash }: DataKey, key: Buffer, value: Buffer): readonly Buffer[] {
    const record = decodeRecord(hash, this.store.writers, value, 0, value.length, true);
    if (record === CORRUPT) return [];
    return record.siblings.flatMap(expiriesOf).map((expireAt) => expiryKey(expireAt, key));
  }

  /** Whether it was flushed cannot be seen. It is replaced by what others have; what is lost, FLUSHALL removes. */
  private dropDamaged(row: DataKey): void {
    this.whenLoaded(row, (entry) => {
      if (!entry.lost) return;
      this.counters.flushed++;
      this.store.adoptAbsence(entry);
    });
  }

  private whenLoaded({ db, slot, key }: DataKey, run: (entry: RecordEntry) => void): void {
    const entry = this.store.pin(db, slot, key);
    const loaded = (): void => {
      run(entry);
      this.store.unpin(entry);
    };
    if (entry.record !== undefined) loaded();
    else this.store.loadWhole(entry, { loaded });
  }
}

const NEXT = Buffer.from([0]);

/** The first key there could be after this one. */
function behind(key: Buffer): Buffer {
  return Buffer.concat([key, NEXT]);
}

/** undefined: it has none. */
function withoutExpired(record: KeyRecord, expireAt: number): KeyRecord | undefined {
  const isDue = (version: Version): boolean => version.expireAt === expireAt && version.type !== TOMBSTONE;
  if (!record.siblings.some(isDue)) return undefined;
  const siblings = record.siblings.map((version) => (isDue(version) ? swept(version) : version));
  return makeRecord(record.context, siblings);
}

import { countWorkForWatchdog, LONG_BUFFER_THRESHOLD_BYTES } from '../values/index.js';
import type { CompletionCallback, ScanRange, StorageEngine, WriteBatch } from './engine.js';
import { SHORT_LIVED_KEY_PREFIX } from './engine.js';
import type { CommitLogClock } from './log-clock.js';
import type { LogFrame, LoggedRow } from './log-frame.js';
import { compareRowsByKey, type KeyedLoggedRow, LoggedRowRangeIndex } from './row-index.js';

/** How long logged rows wait for more rows before they are written to the database together, in ms. */
const GATHER_MS = 200;
/**
 * Logged rows are written to the database before `GATHER_MS` has passed once there are this many, or they
 * total `GATHER_BYTES`. Passing that many to the database takes one or two ms.
 */
const GATHER_ROWS = 1000;
const GATHER_BYTES = 1 << 20;
/**
 * A long `SHORT_LIVED_KEY_PREFIX` row waits up to this many ms for its deletion, because the database would
 * make three copies of it. After that it is written.
 */
const LONG_ROW_WAIT_MS = 10_000;
/** A long batch goes to the database in parts of about this many bytes, so that it is never copied whole. */
const PART_BYTES = 2 << 20;
/**
 * A batch with more rows than this gets a sorted index, because many scans may start before it is written.
 * Such a batch takes no further rows, so the index stays valid.
 */
const INDEXED_ROWS = 8 * GATHER_ROWS;
/** The delay before retrying a write that the database has refused, in ms. */
const AGAIN_MS = 500;
/**
 * While more bytes than this wait for the database, writes are not acknowledged. This does not apply while
 * the database refuses writes, or a long row waits for its deletion (`awaitsDeletion`).
 */
const BEHIND_BYTES = 32 << 20;

/**
 * The key of the row that stores, as an f64, the number of the last log frame that the database has applied.
 * One more byte follows while the commit log's files must exist. The key sorts after all others.
 */
export const APPLIED_LOG_SEQ_KEY = Buffer.alloc(16, 0xff);
const SEQ_BYTES = 8;
const logged = Buffer.alloc(SEQ_BYTES + 1, 1);

/** Adds a row to the batch which records that the database has applied the log up to frame `seq`. */
export function putAppliedLogSeq(batch: WriteBatch, seq: number, needsLog = true): void {
  logged.writeDoubleBE(seq);
  batch.put(APPLIED_LOG_SEQ_KEY, needsLog ? logged : logged.subarray(0, SEQ_BYTES));
}

export function parseAppliedLogSeq(value: Buffer | undefined): {
  readonly seq: number;
  readonly needsLog: boolean;
} {
  return { seq: value?.readDoubleBE() ?? 0, needsLog: value !== undefined && value.length > SEQ_BYTES };
}

interface PendingBatch {
  readonly rows: Map<string, LoggedRow>;
  readonly frames: LogFrame[];
  bytes: number;
  /** The number of rows that the database has taken, if the batch goes there in parts. */
  writtenRows: number;
  /** The number of the last log frame whose rows are in this batch. */
  seq: number;
  /**
   * The keys of the batch's `SHORT_LIVED_KEY_PREFIX` rows (Paxos proposals) that are not deleted yet. A full
   * batch waits for their deletion, for up to `GATHER_MS`, so that it need not write them.
   */
  readonly shortLived: Set<string>;
  /** Deletions of those rows in later batches, which the log has yet to sync. */
  readonly deletions: LoggedRow[];
  /** A long `SHORT_LIVED_KEY_PREFIX` row whose deletion the batch waits for. */
  longRow: LoggedRow | undefined;
  index?: LoggedRowRangeIndex;
}

/**
 * Buffers the rows that are in the commit log but not yet in the database. It writes them in large batches,
 * with only the latest value of each key.
 */
export class WriteBehind {
  /** The pending batches, oldest first. New rows go into the last one, and the first one is written next. */
  private readonly batches: PendingBatch[] = [];
  /** The size of the pending batches. */
  bytes = 0;
  private writing = false;
  private isOver = false;
  /** The number of the log's final frame, once no further one will come. */
  private finalSeq: number | undefined;
  private timer: unknown = null;
  private whenWritten: (() => void)[] = [];
  /**
   * The error of the last write to the database, or null if it succeeded. Refused rows are kept and retried.
   */
  refusal: Error | null = null;
  /** The number of the last log frame whose rows the database has synced. */
  syncedSeq = 0;

  /** `seq` is the number of the last log frame that the database has already applied. */
  constructor(
    private readonly database: StorageEngine,
    private readonly clock: CommitLogClock,
    private seq: number,
    /** Makes all frames that were added so far survive a power loss. */
    private readonly syncLog: (done: CompletionCallback) => void,
    /** Called after each write to the database, whether it succeeded or failed. */
    private readonly handedOver: () => void = () => {},
  ) {}

  /**
   * True if the pending bytes exceed a quarter of `BEHIND_BYTES`, an early sign that rows arrive faster than
   * the database takes them. False while the database refuses writes.
   */
  get grows(): boolean {
    return this.bytes > BEHIND_BYTES / 4 && this.refusal === null;
  }

  /**
   * True if the pending bytes exceed half of `BEHIND_BYTES`, so writers will soon have to wait unless they
   * slow down. False while the database refuses writes.
   */
  get lags(): boolean {
    return this.bytes > BEHIND_BYTES / 2 && this.refusal === null;
  }

  get isBehind(): boolean {
    return this.bytes > BEHIND_BYTES && this.refusal === null && !this.awaitsDeletion;
  }

  /**
   * Whether the oldest batch is held back for the deletion of its long row. That row is deleted after its
   * content is logged again as data rows, so there is room for those, and for half of `BEHIND_BYTES`.
   */
  private get awaitsDeletion(): boolean {
    const row = this.batches.at(0)?.longRow;
    return row !== undefined && this.bytes <= 2 * row.bytes + BEHIND_BYTES / 2;
  }

  /** Whether a long row in the frames up to `seq` still waits for its deletion. `settle` would write it. */
  hasLongRowUpTo(seq: number): boolean {
    return this.batches.some((pending) => pending.longRow !== undefined && pending.seq <= seq);
  }

  add(frame: LogFrame, seq: number, isSynced = false): void {
    let pending = this.batches.at(-1);
    if (pending === undefined || isFull(pending) || (this.writing && this.batches.length === 1)) {
      pending = {
        rows: new Map(),
        frames: [],
        bytes: 0,
        writtenRows: 0,
        seq,
        shortLived: new Set(),
        deletions: [],
        longRow: undefined,
      };
      this.batches.push(pending);
    }
    for (const row of frame.rows) {
      countWorkForWatchdog();
      if (row.name.charCodeAt(0) === SHORT_LIVED_KEY_PREFIX) {
        if (row.isDeleted) this.noteDeletion(row, pending);
        else pending.shortLived.add(row.name);
        if (row.bytes > LONG_BUFFER_THRESHOLD_BYTES) this.waitFor(row, pending);
      }
      pending.rows.set(row.name, row);
    }
    if (isSynced) this.cancelDeleted();
    pending.frames.push(frame);
    pending.bytes += frame.length;
    this.bytes += frame.length;
    pending.seq = seq;
    this.seq = seq;
    this.plan();
  }

  private waitFor(row: LoggedRow, pending: PendingBatch): void {
    pending.longRow = row;
    if (pending === this.batches[0]) this.clearTimer();
  }

  private noteDeletion(deletion: LoggedRow, last: PendingBatch): void {
    for (const pending of this.batches) {
      if (!pending.shortLived.has(deletion.name)) continue;
      if (pending.longRow?.name === deletion.name) pending.longRow = undefined;
      if (pending === last) pending.shortLived.delete(deletion.name);
      else pending.deletions.push(deletion);
    }
  }

  /**
   * Replaces rows with their deletions from later batches, so that the database never gets the values. That
   * is safe once the deletions are synced, because every replay of the log then includes them.
   */
  private cancelDeleted(): void {
    for (const { rows, shortLived, deletions } of this.batches)
      while (deletions.length > 0) {
        const deletion = deletions.pop()!;
        rows.set(deletion.name, deletion);
        shortLived.delete(deletion.name);
      }
  }

  /** Returns the newest pending row for this key, or undefined if there is none. */
  find(name: string): LoggedRow | undefined {
    for (let i = this.batches.length - 1; i >= 0; i--) {
      const row = this.batches[i].rows.get(name);
      if (row === undefined) continue;
      row.frame.lend();
      return row;
    }
    return undefined;
  }

  get isEmpty(): boolean {
    return this.batches.length === 0;
  }

  /** Returns the newest pending row of each key in the range, in the range's direction. */
  rowsIn({ from, to, reverse = false }: ScanRange): KeyedLoggedRow[] {
    const [first, end] = [from.latin1Slice(), to.latin1Slice()];
    const found: KeyedLoggedRow[] = [];
    for (const pending of this.batches) {
      if (pending.rows.size > INDEXED_ROWS) {
        pending.index ??= new LoggedRowRangeIndex(pending.rows);
        pending.index.collect(first, end, found);
      } else
        for (const row of pending.rows.values())
          if (row.name >= first && row.name < end) found.push([row.name, row]);
    }
    // The sort is stable, so the last row for each key is the newest.
    const newest = found.sort(compareRowsByKey).filter((row, i) => found[i + 1]?.[0] !== row[0]);
    for (const row of newest) row[1].frame.lend();
    return reverse ? newest.reverse() : newest;
  }

  /**
   * Writes all rows up to log frame `upTo` to the database, and syncs the database. `done` gets an error if
   * the database refuses a write.
   */
  settle(done: CompletionCallback, upTo = this.seq): void {
    if (this.writing) return void this.whenWritten.push(() => this.settle(done, upTo));
    const isLast = this.batches.length === 0 || this.batches[0].seq >= upTo;
    this.handOver(isLast, (error) => (error !== null || isLast ? done(error) : this.settle(done, upTo)));
  }

  /** Calls `run` once at most `BEHIND_BYTES` are pending, or the database refuses writes. */
  whenCaughtUp(run: () => void): void {
    if (this.isBehind) this.whenWritten.push(() => this.whenCaughtUp(run));
    else run();
  }

  /** Like `settle`, but for the last time. If it succeeds, the database no longer expects a commit log. */
  finish(done: CompletionCallback): void {
    this.finalSeq = this.seq;
    this.settle((error) => {
      this.stop();
      done(error);
    });
  }

  /** Stops scheduling writes, because the database is about to close. */
  stop(): void {
    this.isOver = true;
    this.clearTimer();
  }

  private clearTimer(): void {
    if (this.timer !== null) this.clock.clearTimer(this.timer);
    this.timer = null;
  }

  private plan(): void {
    if (this.isOver || this.writing || this.batches.length === 0) return;
    const isDue =
      isFull(this.batches[0]) && (this.batches[0].shortLived.size === 0 || this.bytes > BEHIND_BYTES / 4);
    const { awaitsDeletion } = this;
    if (this.refusal === null && isDue && !awaitsDeletion) return this.handOver(false, () => {});
    const wait = this.refusal !== null ? AGAIN_MS : awaitsDeletion ? LONG_ROW_WAIT_MS : GATHER_MS;
    this.timer ??= this.clock.setTimer(wait, () => this.handOver(false, () => {}));
  }

  private handOver(sync: boolean, done: CompletionCallback): void {
    this.clearTimer();
    this.writing = true;
    const pending = this.batches.at(0);
    if (pending !== undefined) pending.longRow = undefined;
    const seq = pending?.seq ?? this.seq;
    this.write(pending, seq, sync, (error) => {
      this.writing = false;
      this.refusal = error;
      if (error === null && sync) this.syncedSeq = seq;
      if (error === null && pending !== undefined) {
        this.batches.shift();
        this.bytes -= pending.bytes;
        for (const frame of pending.frames) frame.release();
      }
      const waiting = this.whenWritten;
      this.whenWritten = [];
      done(error);
      for (const run of waiting) run();
      this.handedOver();
      this.plan();
    });
  }

  /**
   * Writes a batch to the database, a long one in parts. Only the last part moves `APPLIED_LOG_SEQ_KEY`, so a
   * replay completes a batch that a crash has cut short. The log must be synced for that; if it cannot be,
   * the batch is written whole. Readers see no half of a batch, because they look here first.
   */
  private write(
    pending: PendingBatch | undefined,
    seq: number,
    sync: boolean,
    done: CompletionCallback,
  ): void {
    // A retry goes on after the last written part, because second copies would fill a scarce disk.
    const rows = pending?.rows.values().drop(pending.writtenRows) ?? [].values();
    const writePart = (mostBytes: number): void => {
      const batch = this.database.batch();
      if (fill(batch, rows, mostBytes))
        return batch.write(false, (error) => {
          if (error !== null) return done(error);
          pending!.writtenRows += batch.length;
          writePart(mostBytes);
        });
      putAppliedLogSeq(batch, seq, seq !== this.finalSeq);
      batch.write(sync, done);
    };
    if (pending === undefined || pending.bytes <= LONG_BUFFER_THRESHOLD_BYTES)
      writePart(Number.POSITIVE_INFINITY);
    else this.syncLog((error) => writePart(error === null ? PART_BYTES : Number.POSITIVE_INFINITY));
  }
}

/** Adds rows to the batch until they reach `mostBytes`. Returns false if the rows have run out before. */
function fill(batch: WriteBatch, rows: Iterator<LoggedRow>, mostBytes: number): boolean {
  for (let bytes = 0; bytes < mostBytes;) {
    const { done, value: row } = rows.next();
    if (done) return false;
    countWorkForWatchdog();
    row.addTo(batch);
    bytes += row.bytes;
  }
  return true;
}

function isFull({ rows, bytes }: PendingBatch): boolean {
  return rows.size >= GATHER_ROWS || bytes >= GATHER_BYTES;
}

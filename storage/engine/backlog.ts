import { countWork } from '../values/index.js';
import type { Done, Range, StorageEngine, WriteBatch } from './engine.js';
import { SHORT_LIVED } from './engine.js';
import type { LogClock } from './log-clock.js';
import type { LogFrame, LoggedRow } from './log-frame.js';
import { byName, type NamedRow, RowIndex } from './row-index.js';

/** How long logged rows wait for more rows before they are written to the database together, in ms. */
const GATHER_MS = 200;
/**
 * Logged rows are written to the database before `GATHER_MS` has passed once there are this many, or they
 * total `GATHER_BYTES`. Passing that many to the database takes one or two ms.
 */
const GATHER_ROWS = 1000;
const GATHER_BYTES = 1 << 20;
/**
 * A full batch waits for up to this many more log frames after its last `SHORT_LIVED` row (a Paxos proposal).
 * By then that row has usually been deleted, and need not be written.
 */
const SHORT_LIFE_FRAMES = 2;
/**
 * A batch with more rows than this gets a sorted index, because many scans may start before it is written.
 * Such a batch takes no further rows, so the index stays valid.
 */
const INDEXED_ROWS = 8 * GATHER_ROWS;
/** The delay before retrying a write that the database has refused, in ms. */
const AGAIN_MS = 500;
/**
 * While more bytes than this wait for the database, writes are not acknowledged. This does not apply while
 * the database refuses writes.
 */
const BEHIND_BYTES = 32 << 20;

/**
 * The key of the row that stores, as an f64, the number of the last log frame that the database has applied.
 * It sorts after all other keys.
 */
export const LOGGED_ROW = Buffer.alloc(16, 0xff);
const logged = Buffer.alloc(8);

/** Adds a row to the batch which records that the database has applied the log up to frame `seq`. */
export function putLogged(batch: WriteBatch, seq: number): void {
  logged.writeDoubleBE(seq);
  batch.put(LOGGED_ROW, logged);
}

interface PendingBatch {
  readonly rows: Map<string, LoggedRow>;
  readonly frames: LogFrame[];
  bytes: number;
  /** The number of the last log frame whose rows are in this batch. */
  seq: number;
  /**
   * The log frame number that a full batch waits for, so that its `SHORT_LIVED` rows can be deleted before it
   * is written. It is 0 if the batch has stored no such row.
   */
  dueSeq: number;
  index?: RowIndex;
}

/**
 * Buffers the rows that are in the commit log but not yet in the database. It writes them in large batches,
 * with only the latest value of each key.
 */
export class Backlog {
  /** The pending batches, oldest first. New rows go into the last one, and the first one is written next. */
  private readonly batches: PendingBatch[] = [];
  private bytes = 0;
  private writing = false;
  private isOver = false;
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
    private readonly clock: LogClock,
    private seq: number,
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
    return this.bytes > BEHIND_BYTES && this.refusal === null;
  }

  add(frame: LogFrame, seq: number, isSynced = false): void {
    let pending = this.batches.at(-1);
    if (pending === undefined || isFull(pending) || (this.writing && this.batches.length === 1)) {
      pending = { rows: new Map(), frames: [], bytes: 0, seq, dueSeq: 0 };
      this.batches.push(pending);
    }
    for (const row of frame.rows) {
      countWork();
      if (row.name.charCodeAt(0) === SHORT_LIVED) {
        if (!row.isDeleted) pending.dueSeq = seq + SHORT_LIFE_FRAMES;
        else if (isSynced) this.cancel(row);
      }
      pending.rows.set(row.name, row);
    }
    pending.frames.push(frame);
    pending.bytes += frame.length;
    this.bytes += frame.length;
    pending.seq = seq;
    this.seq = seq;
    this.plan();
  }

  /**
   * Replaces pending writes of a key with its deletion, so that the database never gets the value. That is
   * safe because the deletion is synced, so every replay of the log includes it.
   */
  private cancel(deletion: LoggedRow): void {
    for (const { rows } of this.batches) if (rows.has(deletion.name)) rows.set(deletion.name, deletion);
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
  rowsIn({ from, to, reverse = false }: Range): NamedRow[] {
    const [first, end] = [from.latin1Slice(), to.latin1Slice()];
    const found: NamedRow[] = [];
    for (const pending of this.batches) {
      if (pending.rows.size > INDEXED_ROWS) {
        pending.index ??= new RowIndex(pending.rows);
        pending.index.collect(first, end, found);
      } else
        for (const row of pending.rows.values())
          if (row.name >= first && row.name < end) found.push([row.name, row]);
    }
    // The sort is stable, so the last row for each key is the newest.
    const newest = found.sort(byName).filter((row, i) => found[i + 1]?.[0] !== row[0]);
    for (const row of newest) row[1].frame.lend();
    return reverse ? newest.reverse() : newest;
  }

  /**
   * Writes all rows up to log frame `upTo` to the database, and syncs the database. `done` gets an error if
   * the database refuses a write.
   */
  settle(done: Done, upTo = this.seq): void {
    if (this.writing) return void this.whenWritten.push(() => this.settle(done, upTo));
    const isLast = this.batches.length === 0 || this.batches[0].seq >= upTo;
    this.handOver(isLast, (error) => (error !== null || isLast ? done(error) : this.settle(done, upTo)));
  }

  /** Calls `run` once at most `BEHIND_BYTES` are pending, or the database refuses writes. */
  whenCaughtUp(run: () => void): void {
    if (this.isBehind) this.whenWritten.push(() => this.whenCaughtUp(run));
    else run();
  }

  /** Stops scheduling writes, because the database is about to close. */
  stop(): void {
    this.isOver = true;
    if (this.timer !== null) this.clock.clearTimer(this.timer);
  }

  private plan(): void {
    if (this.isOver || this.writing || this.batches.length === 0) return;
    const isDue =
      isFull(this.batches[0]) && (this.seq >= this.batches[0].dueSeq || this.bytes > BEHIND_BYTES / 4);
    if (this.refusal === null && isDue) return this.handOver(false, () => {});
    const wait = this.refusal === null ? GATHER_MS : AGAIN_MS;
    this.timer ??= this.clock.setTimer(wait, () => this.handOver(false, () => {}));
  }

  private handOver(sync: boolean, done: Done): void {
    if (this.timer !== null) this.clock.clearTimer(this.timer);
    this.timer = null;
    this.writing = true;
    const batch = this.database.batch();
    const pending = this.batches.at(0);
    for (const row of pending?.rows.values() ?? []) {
      countWork();
      row.addTo(batch);
    }
    const seq = pending?.seq ?? this.seq;
    putLogged(batch, seq);
    batch.write(sync, (error) => {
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
}

function isFull({ rows, bytes }: PendingBatch): boolean {
  return rows.size >= GATHER_ROWS || bytes >= GATHER_BYTES;
}

import { assert } from '../invariants.js';
import { retainHiddenClass } from '../keep-shape.js';
import type { CommitLog } from './commit-log.js';
import type {
  CompletionCallback,
  EngineIterator,
  EngineStats,
  ScanRange,
  StorageEngine,
  WriteBatch,
} from './engine.js';
import { SYSTEM_COMMIT_LOG_CLOCK } from './log-clock.js';
import { copyFrameRowsToBatch, LogFrame, LogFrameSlabPool, type LoggedRow } from './log-frame.js';
import { WriteBehindMergingIterator } from './merged-iterator.js';
import type { DroppedWalReport } from './recovery/dropped-log.js';
import { DATABASE_CLOSED_MESSAGE } from './rocks-calls.js';
import { APPLIED_LOG_SEQ_KEY, parseAppliedLogSeq, putAppliedLogSeq, WriteBehind } from './write-behind.js';

/**
 * The key of the row that records a loss from the commit log until the loss is repaired. It sorts just before
 * `APPLIED_LOG_SEQ_KEY`.
 */
const MISSING_ROW = Buffer.concat([Buffer.alloc(15, 0xff), Buffer.alloc(1, 0xfe)]);
/** The approximate size of each batch that is written to the database while the log is replayed. */
const REPLAY_BYTES = 4 << 20;
const NO_ROOM = 'IO error: A write of this size does not fit: No space left on device';
const KEEPS_FRAMES = 'the log keeps a frame until the database has synced its rows';

type Frames = ReturnType<CommitLog['framesAfter']>;

interface Waiting {
  readonly frame: LogFrame;
  readonly sync: boolean;
  readonly done: CompletionCallback;
}

/**
 * A storage engine that puts a commit log in front of a database. A batch is acknowledged once it is in the
 * log, which takes a few microseconds. Its rows reach the database later, in bulk, and until then reads find
 * them in memory.
 *
 * If the database refuses rows, they stay in memory and in the log, and new batches are refused until it
 * accepts them. The database also stores the number of its last frame, which shows what must be replayed
 * after a crash. So a database that keeps a batch through a power loss must keep all earlier ones too.
 */
export class CommitLoggedEngine implements StorageEngine {
  /**
   * What was found missing from the commit log at this or an earlier start. Null if nothing was, or after
   * `forgetMissing`.
   */
  missing: DroppedWalReport | null = null;
  /** Called after each write to the database, when `lags` and `beginsToLag` may have changed. */
  onHandedOver: () => void = () => {};
  private isOpen = false;
  private log!: CommitLog;
  private writeBehind: WriteBehind;
  /** The number of the last frame appended to the log. */
  private seq = 0;
  /**
   * The number of the last frame known to be synced, which the next append records in the log (a sync frame).
   * Each append resets it to 0, which means that there is nothing to record.
   */
  private syncedSeq = 0;
  private readonly slabs = new LogFrameSlabPool();
  /** The batches that wait for their turn. They are appended to the log one at a time. */
  private readonly waiting: Waiting[] = [];
  private writing = false;
  /**
   * The number of unfinished syncs that empty batches have requested. Later batches do not wait for them, but
   * `stop` does.
   */
  private syncs = 0;
  private whenIdle: (() => void) | null = null;
  /** True if the log's inactive file waits to be emptied, which requires a sync of the database. */
  private hasFullFile = false;
  /** The number of the last frame in that file. */
  private fullFileSeq = 0;
  private releasing = false;
  /** The last frame of an emptied file, until a sync frame records that the database has synced it. */
  private releasedSeq = 0;

  constructor(
    private readonly database: StorageEngine,
    private readonly openLog: () => CommitLog,
    private readonly clock = SYSTEM_COMMIT_LOG_CLOCK,
  ) {
    this.writeBehind = this.newWriteBehind();
  }

  private newWriteBehind(): WriteBehind {
    const syncLog = (done: CompletionCallback): void =>
      this.log.isSynced ? done(null) : this.log.sync(done);
    return new WriteBehind(this.database, this.clock, this.seq, syncLog, () => this.onHandedOver());
  }

  /** True if the database takes rows more slowly than they arrive, so writes will soon have to wait. */
  get lags(): boolean {
    return this.writeBehind.lags;
  }

  /** An earlier warning than `lags`. While it is true, background work should hold back its writes. */
  get beginsToLag(): boolean {
    return this.writeBehind.grows;
  }

  /**
   * Opens the database, waits for `writable`, and then replays the log. `writable` must resolve once the
   * database accepts writes.
   */
  async open(writable: () => Promise<void> = async () => {}): Promise<void> {
    await this.database.open();
    try {
      await writable();
      await new Promise<void>((resolve, reject) => {
        this.start((error) => (error === null ? resolve() : reject(error)));
      });
    } catch (error) {
      await this.database.close();
      throw error;
    }
  }

  /**
   * Replays the log and starts accepting batches. Unlike `open`, it expects the database to be open and
   * writable already.
   */
  start(done: CompletionCallback): void {
    this.database.getMany([APPLIED_LOG_SEQ_KEY, MISSING_ROW], (error, [logged, missing]) => {
      if (error !== null) return done(error);
      const { seq, needsLog } = parseAppliedLogSeq(logged);
      this.seq = seq;
      this.missing = missing === undefined ? null : JSON.parse(missing.latin1Slice());
      // A clean stop removes the log too. Only the database's row tells that from a log that was deleted.
      const absent = needsLog ? this.absentFiles() : [];
      if (absent.length === 0) return this.recover(done);
      // Opening the log creates its files, so the loss must be on the disk before that.
      const batch = this.database.batch();
      const reason = `missing files: ${absent.join(', ')}`;
      this.noteMissing({ bytes: 0, reason, isTornTail: false }, batch);
      batch.write(true, (failure) => (failure === null ? this.recover(done) : done(failure)));
    });
  }

  /** Returns the names of the log's files that do not exist. */
  protected absentFiles(): string[] {
    return [];
  }

  private recover(done: CompletionCallback): void {
    const unopened = errorOf(() => {
      this.log = this.openLog();
    });
    if (unopened !== null) return done(unopened);
    const end = (error: Error | null): void => {
      this.isOpen = error === null;
      if (error !== null) this.log.close();
      done(error);
    };
    // The database lacks no frame up to `seq`, because its own log was cut at the first hole
    // (`recovery/cut-at-hole.ts`).
    this.replay(this.log.framesAfter(this.seq), (error) => {
      if (error !== null) return end(error);
      this.writeBehind = this.newWriteBehind();
      // New frames must not follow a torn end, where the next recovery would stop before them.
      this.renew(end);
    });
  }

  /** Clears the record of data missing from the log, once the loss has been repaired. */
  forgetMissing(): void {
    if (this.missing === null) return;
    this.missing = null;
    const batch = this.batch();
    batch.del(MISSING_ROW);
    batch.write(true, () => {});
  }

  async close(): Promise<void> {
    if (!this.isOpen) return;
    await new Promise<void>((resolve, reject) => {
      this.stop((error) => (error === null ? resolve() : reject(error)));
    });
    await this.database.close();
  }

  /** Writes all pending rows to the database and closes the log, but leaves the database open. */
  stop(done: CompletionCallback): void {
    this.isOpen = false;
    this.whenIdle = () =>
      this.writeBehind.finish((refusal) => {
        // If the database refused the last rows, keep the log so that the next start replays them.
        done(errorOf(() => (refusal === null ? this.log.remove() : this.log.close())));
      });
    this.checkIdle();
  }

  /** Hands all logged rows to the database, unless it refuses them. */
  protected handOver(): Promise<unknown> {
    return new Promise((resolve) => (this.isOpen ? this.writeBehind.settle(resolve) : resolve(null)));
  }

  /** Calls `run` when the database has synced the batches so far, holds no half of one, and writes none. */
  betweenBatches<Result>(run: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) return reject(new Error(DATABASE_CLOSED_MESSAGE));
      this.writeBehind.settle((refusal) => {
        const error = refusal ?? errorOf(() => resolve(run()));
        if (error !== null) reject(error);
      });
    });
  }

  batch(): WriteBatch {
    return new LoggedBatch(this, new LogFrame(this.slabs));
  }

  getMany(
    keys: readonly Buffer[],
    done: (error: Error | null, values: (Buffer | undefined)[]) => void,
  ): void {
    if (this.writeBehind.isEmpty) return this.database.getMany(keys, done);
    const rows = keys.map((key) => this.writeBehind.find(key.latin1Slice()));
    const others = keys.filter((_, i) => rows[i] === undefined);
    if (others.length === keys.length) return this.database.getMany(keys, done);
    const merge = (error: Error | null, values: (Buffer | undefined)[]): void =>
      done(error, error === null ? valuesOf(rows, values) : []);
    if (others.length === 0) this.clock.defer(() => merge(null, []));
    else this.database.getMany(others, merge);
  }

  getManyNow(keys: readonly Buffer[]): (Buffer | undefined)[] {
    if (this.writeBehind.isEmpty) return this.database.getManyNow(keys);
    const rows = keys.map((key) => this.writeBehind.find(key.latin1Slice()));
    const others = keys.filter((_, i) => rows[i] === undefined);
    return valuesOf(rows, others.length === 0 ? [] : this.database.getManyNow(others));
  }

  iterate(range: ScanRange): EngineIterator {
    return this.iterateMany(range, 1)[0];
  }

  iterateMany(range: ScanRange, count: number): EngineIterator[] {
    const rows = this.writeBehind.rowsIn(range);
    return Array.from({ length: count }, () => {
      const iterator = this.database.iterate(range);
      return rows.length === 0 ? iterator : new WriteBehindMergingIterator(iterator, rows, range, this.clock);
    });
  }

  stats(): EngineStats {
    return this.database.stats();
  }

  write(frame: LogFrame, sync: boolean, done: CompletionCallback): void {
    if (!this.isOpen) return this.tell(done, new Error(DATABASE_CLOSED_MESSAGE));
    if (this.writing) this.waiting.push({ frame, sync, done });
    else this.next({ frame, sync, done });
  }

  private next(one = this.waiting.shift()): void {
    this.recordReleased();
    this.writing = one !== undefined;
    if (one === undefined) return this.checkIdle();
    const { frame, sync, done } = one;
    this.whenAdmitted(frame, (error) => {
      if (error === null && frame.rows.length > 0) return this.append(one);
      frame.seal(this.seq);
      // A refused batch may come again.
      if (frame.rows.length === 0) frame.release();
      // An empty batch only asks for a sync of earlier ones, so later batches need not wait for it.
      if (error === null && sync) this.sync(done);
      else this.tell(done, error);
      this.next();
    });
  }

  private sync(done: CompletionCallback): void {
    const { seq } = this;
    this.syncs++;
    this.log.sync((error) => {
      if (error === null) this.syncedSeq = Math.max(this.syncedSeq, seq);
      this.syncs--;
      done(error);
      this.checkIdle();
    });
  }

  private checkIdle(): void {
    const { whenIdle } = this;
    if (whenIdle === null || this.writing || this.syncs > 0) return;
    this.whenIdle = null;
    whenIdle();
  }

  private tell(done: CompletionCallback, error: Error | null): void {
    this.clock.defer(() => done(error));
  }

  private append({ frame, sync, done }: Waiting): void {
    const { log } = this;
    const from = log.end;
    const end = (error: Error | null): void => {
      if (error === null) {
        assert(log.end === from + bytes.length, 'an acknowledged batch is in the log');
        assert(!sync || log.isSynced, 'a batch that asks for a sync is acknowledged only after it');
        this.taken(frame, sync, done);
      } else {
        assert(log.end === from || log.isBroken, 'a refused batch leaves nothing in the log');
        this.tell(done, error);
      }
      this.next();
    };
    const appended = (error: Error | null): void => {
      if (error !== null || !sync) return end(error);
      log.sync((failure) => {
        // The caller is told that the batch failed, so a replay must not find it.
        if (failure !== null) log.cut(from);
        end(failure);
      });
    };
    // Recovery reads a file's position in the sequence from its first frame. So a file must not start with a
    // sync frame (an empty frame that records a sync), which may carry an older number.
    const bytes = frame.seal(this.seq + 1, from === 0 ? 0 : this.syncedSeq);
    this.syncedSeq = 0;
    log.append(bytes, appended, sync);
  }

  private taken(frame: LogFrame, isSynced: boolean, done: CompletionCallback): void {
    this.writeBehind.add(frame, ++this.seq, isSynced);
    if (isSynced) this.syncedSeq = this.seq;
    if (!this.hasFullFile) this.fullFileSeq = this.seq;
    this.hasFullFile ||= this.log.turn();
    if (this.hasFullFile && !this.releasing && !this.writeBehind.hasLongRowUpTo(this.fullFileSeq))
      this.release();
    if (this.writeBehind.isBehind) this.writeBehind.whenCaughtUp(() => done(null));
    else this.tell(done, null);
  }

  private release(): void {
    const { seq } = this;
    this.releasing = true;
    this.writeBehind.settle((error) => {
      this.releasing = false;
      if (error !== null) return;
      assert(this.writeBehind.syncedSeq >= seq, KEEPS_FRAMES);
      this.hasFullFile = false;
      this.log.release();
      this.releasedSeq = this.fullFileSeq;
      if (!this.writing) this.recordReleased();
    });
  }

  /** Call it between two appends. A file must not start with an older number (see `append`). */
  private recordReleased(): void {
    const { releasedSeq, log } = this;
    this.releasedSeq = 0;
    if (releasedSeq > 0 && (log.end > 0 || releasedSeq === this.seq)) log.appendSyncFrame(releasedSeq);
  }

  /**
   * Rows that fit into the log but not into the database would block all later batches, also the deletes that
   * could make room. So without room a batch waits for the earlier ones, and is then refused.
   */
  private whenAdmitted(frame: LogFrame, done: CompletionCallback): void {
    const fits = (): boolean =>
      frame.rows.length === 0 || this.hasRoomFor(frame.length, this.writeBehind.bytes);
    if (fits()) return this.whenSound(done);
    this.writeBehind.settle((error) =>
      error === null && fits() ? this.whenSound(done) : done(error ?? new Error(NO_ROOM)),
    );
  }

  /** Whether the disk has room for a batch, and for the logged bytes that the database still lacks. */
  protected hasRoomFor(_batchBytes: number, _waitingBytes: number): boolean {
    return true;
  }

  /**
   * Calls `done` once a batch can be written, after repairing a broken log or retrying refused rows. Passes
   * an error if that fails.
   */
  private whenSound(done: CompletionCallback): void {
    if (!this.log.isBroken && this.writeBehind.refusal === null) return done(null);
    // An earlier sync may fail during the repair.
    const repaired: CompletionCallback = (error) =>
      error === null && this.log.isBroken ? this.whenSound(done) : done(error);
    // After a failed sync nobody knows which bytes of the log are on the disk. The rows are still in memory,
    // so the database syncs them and the log begins anew.
    if (this.log.isBroken) this.renew(repaired);
    else this.writeBehind.settle(repaired);
  }

  /** Writes all pending rows to the database, syncs it, and restarts the log empty. */
  private renew(done: CompletionCallback): void {
    this.writeBehind.settle((refusal) => {
      if (refusal !== null) return done(refusal);
      assert(this.writeBehind.syncedSeq >= this.seq, KEEPS_FRAMES);
      const hadFrames = this.log.bytes > 0;
      const error = errorOf(() => this.log.clear(this.seq));
      if (error !== null) return done(error);
      this.hasFullFile = false;
      if (hadFrames) this.log.syncCleared(done);
      else done(null);
    });
  }

  /** Writes the frames' rows to the database, one batch at a time. */
  private replay(frames: Frames, done: CompletionCallback): void {
    const batch = this.database.batch();
    let isOver = false;
    const unreadable = errorOf(() => {
      isOver = this.fill(batch, frames);
    });
    if (unreadable !== null || this.log.bytes === 0) return done(unreadable);
    // The number shares a batch with its rows, and the log stays until `renew` has synced them. So this write
    // needs no sync, and a crash during the replay only repeats a part of it.
    putAppliedLogSeq(batch, this.seq);
    batch.write(false, (error) => (error !== null || isOver ? done(error) : this.replay(frames, done)));
  }

  /** Adds frames to the batch up to about `REPLAY_BYTES`. Returns true if no frames are left. */
  private fill(batch: WriteBatch, frames: Frames): boolean {
    for (let bytes = 0; bytes < REPLAY_BYTES;) {
      const { done, value } = frames.next();
      if (done) {
        this.noteMissing(value, batch);
        return true;
      }
      assert(value.seq === this.seq + 1, 'a replay of the log skips no frame');
      copyFrameRowsToBatch(value, batch);
      this.seq = value.seq;
      bytes += value.length;
    }
    return false;
  }

  /**
   * Records a loss from the log. Unless it is only a torn end, it is also stored in the database, because the
   * log is about to be emptied and later starts must still know.
   */
  private noteMissing(missing: DroppedWalReport | null, batch: WriteBatch): void {
    // A harmless torn end must not hide earlier damage that is not repaired yet.
    if (missing === null || this.missing?.isTornTail === false) return;
    this.missing = missing;
    if (!missing.isTornTail) batch.put(MISSING_ROW, Buffer.from(JSON.stringify(missing), 'latin1'));
  }
}

/**
 * Merges the results of a read: each key gets its buffered row if it has one, or else the next value from the
 * database.
 */
function valuesOf(
  rows: readonly (LoggedRow | undefined)[],
  stored: readonly (Buffer | undefined)[],
): (Buffer | undefined)[] {
  let next = 0;
  return rows.map((row) => (row === undefined ? stored[next++] : row.value));
}

/** Calls `run`, and returns the error that it throws, or null. */
function errorOf(run: () => void): Error | null {
  try {
    run();
    return null;
  } catch (error) {
    return error as Error;
  }
}

class LoggedBatch implements WriteBatch {
  constructor(
    private readonly engine: Pick<CommitLoggedEngine, 'write'>,
    private readonly frame: LogFrame,
  ) {}

  get length(): number {
    return this.frame.rows.length;
  }

  put(key: Buffer, value: Buffer): void {
    this.frame.add(key, value);
  }

  del(key: Buffer): void {
    this.frame.add(key, null);
  }

  write(sync: boolean, done: CompletionCallback): void {
    this.engine.write(this.frame, sync, done);
  }
}

retainHiddenClass(new LoggedBatch({ write: () => {} }, new LogFrame(new LogFrameSlabPool())));

import { Backlog, LOGGED_ROW, putLogged } from './backlog.js';
import type { CommitLog } from './commit-log.js';
import type { DroppedLog } from './dropped-log.js';
import type { Done, EngineIterator, EngineStats, Range, StorageEngine, WriteBatch } from './engine.js';
import { SYSTEM_CLOCK } from './log-clock.js';
import { copyRows, LogFrame, type LoggedRow, Slabs } from './log-frame.js';
import { MergedIterator } from './merged-iterator.js';
import { CLOSED } from './rocks-calls.js';

/** What the log lacked at a start, until that was made up for. Behind all rows but one. */
const MISSING_ROW = Buffer.concat([Buffer.alloc(15, 0xff), Buffer.alloc(1, 0xfe)]);
/** Of a batch that is made while the log is read. */
const REPLAY_BYTES = 4 << 20;

type Frames = ReturnType<CommitLog['framesAfter']>;

interface Waiting {
  readonly frame: LogFrame;
  readonly sync: boolean;
  readonly done: Done;
}

/**
 * Puts a log in front of a database. A batch is written when it is in the log, which takes a few microseconds; the database gets its rows a
 * little later, with those of others. Until then reads find them here.
 *
 * Nothing that is in the log is lost for the database's sake. When it refuses rows they stay here and in the log, and new batches are refused
 * until it has taken them. With the rows it keeps the number of the last frame it has, which tells after a crash what of the log it may lack.
 */
export class LoggedEngine implements StorageEngine {
  /** What the log lacked when this was opened. */
  missing: DroppedLog | null = null;
  /** `lags` and `beginsToLag` may have changed. */
  onHandedOver: () => void = () => {};
  private isOpen = false;
  private log!: CommitLog;
  private backlog: Backlog;
  /** Of the last frame. */
  private seq = 0;
  /** The number for the next sync mark; 0: no sync has ended since the last mark. */
  private syncedSeq = 0;
  private readonly slabs = new Slabs();
  /** Batches are written one by one. */
  private readonly waiting: Waiting[] = [];
  private writing = false;
  /** Syncs under way that no batch waits for. */
  private syncs = 0;
  private whenIdle: (() => void) | null = null;
  /** The log has a file that can be emptied once the database has synced what is in it. */
  private hasFullFile = false;
  private releasing = false;

  constructor(
    private readonly database: StorageEngine,
    private readonly openLog: () => CommitLog,
    private readonly clock = SYSTEM_CLOCK,
  ) {
    this.backlog = new Backlog(database, clock, 0);
  }

  /** The database takes rows more slowly than they come: batches are about to wait for it. */
  get lags(): boolean {
    return this.backlog.lags;
  }

  /** Long before that: what is in no hurry should wait. */
  get beginsToLag(): boolean {
    return this.backlog.grows;
  }

  /** `writable` resolves when the database takes writes. */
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

  /** `open`, of a database that is open and takes writes. */
  start(done: Done): void {
    this.log = this.openLog();
    const end = (error: Error | null): void => {
      this.isOpen = error === null;
      if (error !== null) this.log.close();
      done(error);
    };
    this.database.getMany([LOGGED_ROW, MISSING_ROW], (error, rows) => {
      if (error !== null) return end(error);
      this.replay(this.framesToReplay(rows), (failure) => {
        if (failure !== null) return end(failure);
        this.backlog = new Backlog(this.database, this.clock, this.seq, () => this.onHandedOver());
        this.renew(end);
      });
    });
  }

  /** What the log lacked has been made up for. */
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

  /** `close`, but for the database. */
  stop(done: Done): void {
    this.isOpen = false;
    this.whenIdle = () =>
      this.backlog.settle((refusal) => {
        this.backlog.stop();
        // The log keeps what the database does not take, for the next start.
        done(errorOf(() => (refusal === null ? this.log.remove() : this.log.close())));
      });
    this.checkIdle();
  }

  batch(): WriteBatch {
    return new LoggedBatch(this, new LogFrame(this.slabs));
  }

  getMany(
    keys: readonly Buffer[],
    done: (error: Error | null, values: (Buffer | undefined)[]) => void,
  ): void {
    if (this.backlog.isEmpty) return this.database.getMany(keys, done);
    const rows = keys.map((key) => this.backlog.find(key.latin1Slice()));
    const others = keys.filter((_, i) => rows[i] === undefined);
    if (others.length === keys.length) return this.database.getMany(keys, done);
    const merge = (error: Error | null, values: (Buffer | undefined)[]): void =>
      done(error, error === null ? valuesOf(rows, values) : []);
    if (others.length === 0) this.clock.defer(() => merge(null, []));
    else this.database.getMany(others, merge);
  }

  getManyNow(keys: readonly Buffer[]): (Buffer | undefined)[] {
    if (this.backlog.isEmpty) return this.database.getManyNow(keys);
    const rows = keys.map((key) => this.backlog.find(key.latin1Slice()));
    const others = keys.filter((_, i) => rows[i] === undefined);
    return valuesOf(rows, others.length === 0 ? [] : this.database.getManyNow(others));
  }

  iterate(range: Range): EngineIterator {
    const rows = this.backlog.rowsIn(range);
    const iterator = this.database.iterate(range);
    return rows.length === 0 ? iterator : new MergedIterator(iterator, rows, range, this.clock);
  }

  stats(): EngineStats {
    return this.database.stats();
  }

  write(frame: LogFrame, sync: boolean, done: Done): void {
    if (!this.isOpen) return this.tell(done, new Error(CLOSED));
    this.waiting.push({ frame, sync, done });
    if (!this.writing) this.next();
  }

  private next(): void {
    const one = this.waiting.shift();
    this.writing = one !== undefined;
    if (one === undefined) return this.checkIdle();
    const { frame, sync, done } = one;
    this.whenSound((error) => {
      if (error === null && frame.rows.length > 0) return this.append(one);
      frame.seal(this.seq);
      frame.release();
      // What only wants everything before it synced holds nobody up.
      if (error === null && sync) this.sync(done);
      else this.tell(done, error);
      this.next();
    });
  }

  private sync(done: Done): void {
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

  private tell(done: Done, error: Error | null): void {
    this.clock.defer(() => done(error));
  }

  private append({ frame, sync, done }: Waiting): void {
    const { log } = this;
    const from = log.end;
    const end = (error: Error | null): void => {
      if (error === null) this.taken(frame, sync, done);
      else this.tell(done, error);
      this.next();
    };
    const appended = (error: Error | null): void => {
      if (error !== null || !sync) return end(error);
      log.sync((failure) => {
        if (failure !== null) log.cut(from);
        end(failure);
      });
    };
    // The first frame of a file tells which one it follows, so it must not be a mark of an earlier one.
    const bytes = frame.seal(this.seq + 1, from === 0 ? 0 : this.syncedSeq);
    this.syncedSeq = 0;
    log.append(bytes, appended, sync);
  }

  private taken(frame: LogFrame, isSynced: boolean, done: Done): void {
    this.backlog.add(frame, ++this.seq, isSynced);
    if (isSynced) this.syncedSeq = this.seq;
    this.hasFullFile ||= this.log.turn();
    if (this.hasFullFile && !this.releasing) this.release();
    if (this.backlog.isBehind) this.backlog.whenCaughtUp(() => done(null));
    else this.tell(done, null);
  }

  private release(): void {
    this.releasing = true;
    this.backlog.settle((error) => {
      this.releasing = false;
      if (error !== null) return;
      this.hasFullFile = false;
      this.log.release();
    });
  }

  /** The log can be written, and the database has refused nothing. */
  private whenSound(done: Done): void {
    if (this.log.isBroken) this.renew(done);
    else if (this.backlog.refusal !== null) this.backlog.settle(done);
    else done(null);
  }

  /** The database syncs all it was given, and the log begins anew. */
  private renew(done: Done): void {
    this.backlog.settle((refusal) => {
      if (refusal !== null) return done(refusal);
      const hadFrames = this.log.bytes > 0;
      const error = errorOf(() => this.log.clear(this.seq));
      if (error !== null) return done(error);
      this.hasFullFile = false;
      if (hadFrames) this.log.syncCleared(done);
      else done(null);
    });
  }

  /** What the database may not have, by its rows that tell of the log. */
  private *framesToReplay([logged, missing]: readonly (Buffer | undefined)[]): Frames {
    this.seq = logged?.readDoubleBE() ?? 0;
    this.missing = missing === undefined ? null : JSON.parse(missing.latin1Slice());
    return yield* this.log.framesAfter(this.log.from(this.seq));
  }

  /** Gives them to the database, batch by batch. */
  private replay(frames: Frames, done: Done): void {
    const batch = this.database.batch();
    let isOver = false;
    const unreadable = errorOf(() => {
      isOver = this.fill(batch, frames);
    });
    if (unreadable !== null || this.log.bytes === 0) return done(unreadable);
    putLogged(batch, this.seq);
    batch.write(false, (error) => (error !== null || isOver ? done(error) : this.replay(frames, done)));
  }

  /** Whether these were the last frames. */
  private fill(batch: WriteBatch, frames: Frames): boolean {
    for (let bytes = 0; bytes < REPLAY_BYTES; ) {
      const { done, value } = frames.next();
      if (done) {
        this.noteMissing(value, batch);
        return true;
      }
      copyRows(value, batch);
      this.seq = value.seq;
      bytes += value.length;
    }
    return false;
  }

  /** For this start and, until it is made up for, the next ones: the log begins anew, and will not tell. */
  private noteMissing(missing: DroppedLog | null, batch: WriteBatch): void {
    if (missing === null || this.missing?.isTornTail === false) return;
    this.missing = missing;
    if (!missing.isTornTail) batch.put(MISSING_ROW, Buffer.from(JSON.stringify(missing), 'latin1'));
  }
}

/** Of the rows of the backlog, and where it has none, what the database has given. */
function valuesOf(
  rows: readonly (LoggedRow | undefined)[],
  stored: readonly (Buffer | undefined)[],
): (Buffer | undefined)[] {
  let next = 0;
  return rows.map((row) => (row === undefined ? stored[next++] : row.value));
}

/** What the log's files throw. */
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
    private readonly engine: LoggedEngine,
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

  write(sync: boolean, done: Done): void {
    this.engine.write(this.frame, sync, done);
  }
}

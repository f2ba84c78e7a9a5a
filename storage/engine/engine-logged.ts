import { Backlog, LOGGED_ROW, putLogged } from './backlog.js';
import type { CommitLog } from './commit-log.js';
import type { DroppedLog } from './dropped-log.js';
import type { Done, EngineIterator, EngineStats, Range, StorageEngine, WriteBatch } from './engine.js';
import { copyRows, LogFrame, Slabs } from './log-frame.js';
import { MergedIterator } from './merged-iterator.js';
import { CLOSED } from './rocks-iterator.js';

/** What the log lacked at a start, until that was made up for. Behind all rows but one. */
const MISSING_ROW = Buffer.concat([Buffer.alloc(15, 0xff), Buffer.alloc(1, 0xfe)]);
/** Of a batch that is made while the log is read. */
const REPLAY_BYTES = 4 << 20;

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
  ) {
    this.backlog = new Backlog(database, 0);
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
      this.log = this.openLog();
      await this.begin().catch((error) => {
        this.log.close();
        throw error;
      });
    } catch (error) {
      await this.database.close();
      throw error;
    }
    this.isOpen = true;
  }

  private async begin(): Promise<void> {
    const [logged, missing] = await this.rows(LOGGED_ROW, MISSING_ROW);
    this.seq = logged?.readDoubleBE() ?? 0;
    this.missing = missing === undefined ? null : JSON.parse(missing.latin1Slice());
    if (this.log.bytes > 0) await this.replay();
    this.backlog = new Backlog(this.database, this.seq, () => this.onHandedOver());
    await new Promise<void>((resolve, reject) => {
      this.renew((error) => (error === null ? resolve() : reject(error)));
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
    this.isOpen = false;
    if (this.writing || this.syncs > 0) await new Promise<void>((resolve) => (this.whenIdle = resolve));
    const refusal = await new Promise<Error | null>((resolve) => this.backlog.settle(resolve));
    this.backlog.stop();
    // The log keeps what the database does not take, for the next start.
    if (refusal === null) this.log.remove();
    else this.log.close();
    await this.database.close();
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
    const merge = (error: Error | null, values: (Buffer | undefined)[]): void => {
      let next = 0;
      done(error, error === null ? rows.map((row) => (row === undefined ? values[next++] : row.value)) : []);
    };
    if (others.length === 0) process.nextTick(merge, null, []);
    else this.database.getMany(others, merge);
  }

  iterate(range: Range): EngineIterator {
    const rows = this.backlog.rowsIn(range);
    const iterator = this.database.iterate(range);
    return rows.length === 0 ? iterator : new MergedIterator(iterator, rows, range);
  }

  stats(): EngineStats {
    return this.database.stats();
  }

  write(frame: LogFrame, sync: boolean, done: Done): void {
    if (!this.isOpen) return void process.nextTick(done, new Error(CLOSED));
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
      else process.nextTick(done, error);
      this.next();
    });
  }

  private sync(done: Done): void {
    this.syncs++;
    this.log.sync((error) => {
      this.syncs--;
      done(error);
      this.checkIdle();
    });
  }

  private checkIdle(): void {
    if (!this.writing && this.syncs === 0) this.whenIdle?.();
  }

  private append({ frame, sync, done }: Waiting): void {
    const { log } = this;
    const from = log.end;
    const end = (error: Error | null): void => {
      if (error === null) this.taken(frame, done);
      else process.nextTick(done, error);
      this.next();
    };
    log.append(frame.seal(this.seq + 1), (error) => {
      if (error !== null || !sync) return end(error);
      log.sync((failure) => {
        if (failure !== null) log.cut(from);
        end(failure);
      });
    });
  }

  private taken(frame: LogFrame, done: Done): void {
    this.backlog.add(frame, ++this.seq);
    this.hasFullFile ||= this.log.turn();
    if (this.hasFullFile && !this.releasing) this.release();
    if (this.backlog.isBehind) this.backlog.whenCaughtUp(() => done(null));
    else process.nextTick(done, null);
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
      try {
        this.log.clear(this.seq);
        this.hasFullFile = false;
        done(null);
      } catch (error) {
        done(error as Error);
      }
    });
  }

  private rows(...keys: Buffer[]): Promise<(Buffer | undefined)[]> {
    return new Promise((resolve, reject) => {
      this.database.getMany(keys, (error, values) => (error === null ? resolve(values) : reject(error)));
    });
  }

  /** Gives the database what it may not have. */
  private async replay(): Promise<void> {
    const frames = this.log.framesAfter(this.log.from(this.seq));
    for (let step = frames.next(), isOver = false; !isOver; ) {
      const batch = this.database.batch();
      for (let bytes = 0; !step.done && bytes < REPLAY_BYTES; step = frames.next()) {
        copyRows(step.value, batch);
        this.seq = step.value.seq;
        bytes += step.value.length;
      }
      isOver = step.done === true;
      if (step.done) this.noteMissing(step.value, batch);
      putLogged(batch, this.seq);
      await new Promise<void>((resolve, reject) => {
        batch.write(false, (error) => (error === null ? resolve() : reject(error)));
      });
    }
  }

  /** For this start and, until it is made up for, the next ones: the log begins anew, and will not tell. */
  private noteMissing(missing: DroppedLog | null, batch: WriteBatch): void {
    if (missing === null || this.missing?.isTornTail === false) return;
    this.missing = missing;
    if (!missing.isTornTail) batch.put(MISSING_ROW, Buffer.from(JSON.stringify(missing), 'latin1'));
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

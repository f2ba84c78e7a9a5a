import { LOGGED_ROW } from '../../../storage/engine/backlog.js';
import { CommitLog, type CommitLogOptions } from '../../../storage/engine/commit-log.js';
import type {
  Done,
  EngineIterator,
  Range,
  StorageEngine,
  WriteBatch,
} from '../../../storage/engine/engine.js';
import { LoggedEngine } from '../../../storage/engine/engine-logged.js';
import { type MemoryDisk, MemoryEngine } from '../../../storage/engine/engine-memory.js';
import type { LogClock } from '../../../storage/engine/log-clock.js';
import { copyRows } from '../../../storage/engine/log-frame.js';
import type { ProcessClock } from './sim-clock.js';
import { type FileDisk, SimLogFile } from './sim-log-file.js';
import type { SimRandom } from './sim-random.js';

/** Changes what an engine does with a batch: how a test makes a node lie. */
export type BatchFilter = (batch: WriteBatch) => WriteBatch;

/** What is on a disk: the database, and the two files of the log in front of it. */
export interface DiskCopy {
  readonly database: MemoryDisk;
  readonly log: readonly Buffer[];
}

const EMPTY: DiskCopy = { database: { batches: [], synced: 0 }, log: [] };
/** The chance that a full disk has no room for one more append, or fails a sync. */
const NO_ROOM = 0.7;
/** First byte of the rows that carry checksums and may be damaged. */
const DATA = 0x64;

/** A simulated machine's disk: it outlives the processes that use it, without what their deaths lose. */
export class SimDisk {
  private left = EMPTY.database;
  private engine: MemoryEngine | undefined;
  /** Undefined: no process has kept a log on it. */
  private files: readonly [SimLogFile, SimLogFile] | undefined;
  /** Of the process that keeps the log, and how long that has waited for appends, ms. */
  private clock: ProcessClock | undefined;
  private stalledMs = 0;
  /** Values that read otherwise than they were written, until they are written anew. */
  private readonly damaged = new Map<Buffer, Buffer>();
  filter: BatchFilter = (batch) => batch;
  /** Writes fail; whether they reach the log all the same is chance. Reads go on. */
  full = false;
  /** The chance that a value comes damaged from a disk that holds it sound. */
  misreads = 0;
  /** Every access takes up to so much longer, ms. */
  slowMs = 0;

  /** How long one access takes, ms. */
  delay: () => number = () => usualDelay(this.random);

  constructor(
    private readonly random: SimRandom,
    private readonly tearsAtPages = false,
  ) {}

  /** A new process opens it. */
  open(clock: ProcessClock): StorageEngine {
    const inner = new MemoryEngine((run) => void clock.setTimer(this.wait(), run), this.left);
    void inner.open();
    this.engine = inner;
    return {
      open: () => inner.open(),
      close: () => inner.close(),
      batch: () => this.filter(this.failing(inner.batch(), clock)),
      getMany: (keys, done) =>
        inner.getMany(keys, (error, values) =>
          done(
            error,
            values.map((value, i) => value && this.shown(keys[i], value)),
          ),
        ),
      getManyNow: (keys) => inner.getManyNow(keys).map((value, i) => value && this.shown(keys[i], value)),
      iterate: (range: Range) => this.showing(inner.iterate(range)),
      stats: () => inner.stats(),
    };
  }

  /** The same, with the real commit log in front. It is yet to be started. */
  openLogged(clock: ProcessClock, options: CommitLogOptions): LoggedEngine {
    this.clock = clock;
    this.files ??= this.filesOf([]);
    const { files } = this;
    // The world stands still during an append. The log alone finds that time has passed, and leaves a slow
    // disk to another thread.
    const time: LogClock = {
      elapsed: () => clock.elapsed() + this.stalledMs,
      defer: (run) => clock.defer(run),
      setTimer: (ms, run) => clock.setTimer(ms, run),
      clearTimer: (timer) => clock.clearTimer(timer),
    };
    return new LoggedEngine(this.open(clock), () => new CommitLog(files, options, time), time);
  }

  private filesOf([a, b]: readonly Buffer[]): readonly [SimLogFile, SimLogFile] {
    const disk: FileDisk = {
      random: this.random,
      tearsAtPages: this.tearsAtPages,
      later: (run) => void this.clock!.setTimer(this.wait(), run),
      stall: () => {
        this.stalledMs += this.slowMs;
      },
      fails: () => this.full && this.random.chance(NO_ROOM),
    };
    return [new SimLogFile(disk, a), new SimLogFile(disk, b)];
  }

  /** One bit of the log is another from now on. */
  rotLog(): void {
    const files = this.files?.filter(({ size }) => size > 0) ?? [];
    if (files.length > 0) this.random.pick(files).rot();
  }

  /** The rows of records, as a process that reads them would find them. */
  dataRows(): { readonly key: Buffer; readonly value: Buffer }[] {
    return rowsOf(this.replayed)
      .filter(({ key }) => isData(key))
      .map(({ key, value }) => ({ key, value: this.damaged.get(value) ?? value }));
  }

  allRows(): { readonly key: Buffer; readonly value: Buffer }[] {
    return rowsOf(this.replayed);
  }

  /** The keys of all rows that begin with this byte, also of a machine that is off. */
  rowsOfKind(kind: number): Buffer[] {
    return rowsOf(this.replayed).flatMap(({ key }) => (key[0] === kind ? [key] : []));
  }

  private get present(): MemoryDisk {
    return this.engine?.disk(Number.POSITIVE_INFINITY) ?? this.left;
  }

  /** With the rows that are in the log and on their way to the database (elastic seed 6, with the log). */
  private get replayed(): MemoryDisk {
    if (this.files === undefined) return this.present;
    const disk = folded(this.present);
    const seq = new Map(disk.batches[0]).get(LOGGED_ROW.latin1Slice())?.readDoubleBE() ?? 0;
    const database = new MemoryEngine(() => {}, disk);
    void database.open();
    const batch = database.batch();
    for (const frame of new CommitLog(this.files).framesAfter(seq)) copyRows(frame, batch);
    batch.write(false, () => {});
    return database.disk(Number.POSITIVE_INFINITY);
  }

  /** Some of the values on it are damaged from now on. */
  rot(share: number, isOpen: (key: Buffer) => boolean = isData): void {
    const { engine, random } = this;
    if (engine === undefined) return;
    for (const { key, value } of rowsOf(engine.disk(Number.POSITIVE_INFINITY)))
      if (isOpen(key) && random.chance(share)) this.damaged.set(value, flipped(value, random));
  }

  /** The same for the pages and journals of large collections. */
  rotPages(share: number): void {
    this.rot(share, (key) => key[0] === 'e'.charCodeAt(0));
  }

  /** The process is gone; of what nobody was told is safe, a part chosen by chance remains. */
  processDied(withMachine: boolean): void {
    const { engine, random } = this;
    if (engine === undefined) return;
    this.left = folded(
      withMachine ? this.withoutPower(engine) : engine.diskAfterKill(random.below(engine.unconfirmed + 1)),
    );
    this.engine = undefined;
  }

  /**
   * Of what the database had not synced, a part in the middle may be lost too: that is made up for where the
   * log has it all.
   */
  private withoutPower(engine: MemoryEngine): MemoryDisk {
    const { files, random } = this;
    const kept = random.below(engine.unsynced + 1);
    const disk = engine.disk(kept);
    if (files === undefined) return disk;
    const isLucky = files.every(({ isSound }) => isSound) && random.chance(0.3);
    for (const file of files) isLucky ? file.luckilyKept() : file.powerLost();
    const safe = disk.batches.length - kept;
    return { ...disk, batches: disk.batches.filter((_, i) => !isLucky || i < safe || random.chance(0.7)) };
  }

  /** After a clean stop. */
  closed(): void {
    if (this.engine !== undefined) this.left = folded(this.engine.disk(Number.POSITIVE_INFINITY));
    this.engine = undefined;
  }

  /** What is on it now, as a snapshot of the file system would have it. */
  copy(): DiskCopy {
    return { database: folded(this.present), log: this.files?.map((file) => file.read(0, file.size)) ?? [] };
  }

  /** The process is down, and something else is put in the place of what it has left. */
  replace({ database, log }: DiskCopy = EMPTY): void {
    this.left = database;
    this.files &&= this.filesOf(log);
  }

  private wait(): number {
    return this.slowMs === 0 ? this.delay() : this.delay() + this.random.between(0, this.slowMs);
  }

  private failing(batch: WriteBatch, clock: ProcessClock): WriteBatch {
    const write = (sync: boolean, done: Done): void => {
      if (!this.full) return batch.write(sync, done);
      const failed = (): void => done(new Error('no space left'));
      if (this.random.chance(0.5)) batch.write(sync, failed);
      else clock.setTimer(this.delay(), failed);
    };
    return {
      put: (key, value) => batch.put(key, value),
      del: (key) => batch.del(key),
      get length() {
        return batch.length;
      },
      write,
    };
  }

  private shown(key: Buffer, value: Buffer): Buffer {
    if (this.misreads > 0 && isData(key) && this.random.chance(this.misreads))
      return flipped(value, this.random);
    return this.damaged.size === 0 ? value : (this.damaged.get(value) ?? value);
  }

  private showing(iterator: EngineIterator): EngineIterator {
    return {
      next: (max, done) =>
        iterator.next(max, (error, entries, finished) =>
          done(
            error,
            entries.map(({ key, value }) => ({ key, value: this.shown(key, value) })),
            finished,
          ),
        ),
      seek: (key) => iterator.seek(key),
      close: (done) => iterator.close(done),
    };
  }
}

function usualDelay(random: SimRandom): number {
  const luck = random.next();
  if (luck < 0.95) return random.between(0.05, 1);
  return luck < 0.998 ? random.between(1, 20) : random.between(20, 500);
}

/** One batch that leaves the same rows: what a disk remembers need not grow with its history. */
function folded(disk: MemoryDisk): MemoryDisk {
  const rows = new Map<string, Buffer>();
  for (const batch of disk.batches)
    for (const [key, value] of batch) {
      if (value === null) rows.delete(key);
      else rows.set(key, value);
    }
  return { batches: [[...rows]], synced: 1 };
}

function rowsOf(disk: MemoryDisk): { key: Buffer; value: Buffer }[] {
  const [rows] = folded(disk).batches;
  return rows.map(([key, value]) => ({ key: Buffer.from(key, 'latin1'), value: value! }));
}

function isData(key: Buffer): boolean {
  return key[0] === DATA;
}

/** With one bit the other way. */
function flipped(value: Buffer, random: SimRandom): Buffer {
  const bytes = Buffer.from(value);
  if (bytes.length > 0) bytes[random.below(bytes.length)] ^= 1 << random.below(8);
  return bytes;
}

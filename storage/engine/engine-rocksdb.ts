import { existsSync, mkdirSync, readdirSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type DroppedLog, droppedLog, forgetEvents } from './dropped-log.js';
import type { Done, EngineIterator, EngineStats, Range, StorageEngine, WriteBatch } from './engine.js';
import { CLOSED, ClosedIterator, HeldIterator, RocksIterator } from './rocks-iterator.js';
import { loadRocksdb, type RocksBinding } from './rocksdb-binding.js';
import { figuresIn } from './rocksdb-tables.js';
import { syncFolder } from './sync-folder.js';
import { markLogEnds } from './torn-log.js';
import { WriteGate } from './write-gate.js';

export interface RocksOptions {
  /** RocksDB's cache of blocks, bytes. Ours of records stands in front of it. */
  readonly blockCacheBytes: number;
  /** A memtable, bytes. It bounds the log that has to be replayed after a crash, and so the time until the first reply. */
  readonly memtableBytes: number;
  readonly openTables: number;
}

/** Index and filter of a table (64 MB) of small rows, measured. They stay in memory while the table is open. */
const OPEN_TABLE_BYTES = 1.6e6;
/** The binding's own choice, and the least that RocksDB's cache of tables holds to. */
const MOST_OPEN_TABLES = 1000;
const LEAST_OPEN_TABLES = 64;

/** So many tables stay open that their indexes and filters take an eighth of the memory at most. To open another for a read costs about half a millisecond. */
export function openTablesFor(memoryBytes: number): number {
  const fit = Math.floor(memoryBytes / 8 / OPEN_TABLE_BYTES);
  return Math.min(MOST_OPEN_TABLES, Math.max(LEAST_OPEN_TABLES, fit));
}

/** For a process that may take so much memory. */
export function rocksOptionsFor(memoryBytes: number): RocksOptions {
  const bytes = Math.min(32 << 20, Math.floor(memoryBytes / 32));
  return { blockCacheBytes: bytes, memtableBytes: bytes, openTables: openTablesFor(memoryBytes) };
}

/** Of tools that only look into a database. */
const DEFAULTS = rocksOptionsFor(2 ** 31);

/** What RocksDB says about itself. */
export interface EngineHealth {
  /** Flushes and merges of tables that have failed since it was opened. */
  readonly backgroundErrors: number;
  /** It takes no writes for the time being: too much is waiting to be merged. */
  readonly writesStopped: boolean;
  /** Free on its disk. */
  readonly roomBytes: number;
}

/** Who is told how the engine fares. */
export interface EngineWatch {
  /** A read has failed. */
  failed(error: Error): void;
  /** It was opened anew, and some of what had been written was gone from the log. The next start finds that too. */
  lostSome(dropped: DroppedLog): void;
  /** It begins to close. RocksDB may never be done with that: what is returned runs when it is. */
  closing(): () => void;
}

const NOBODY: EngineWatch = { failed: () => {}, lostSome: () => {}, closing: () => () => {} };

/** Bytes an iterator fetches ahead in one trip to the thread pool. */
const ITERATOR_BYTES = 64 * 1024;

/** RocksDB through npm `rocksdb`. See `engine.ts` for what it promises. */
export class RocksEngine implements StorageEngine {
  private rocks!: RocksBinding;
  private db: unknown;
  private isOpen = false;
  /** What the log lacked when this was opened, or at an open before, unless `forgetDropped` was called since. */
  dropped: DroppedLog | null = null;
  /** Calls under way and iterators not yet closed: the database is closed when there are none. */
  private inUse = 0;
  private readonly iterators = new Set<RocksIterator>();
  private whenUnused: (() => void) | null = null;
  /** Reads that wait for the database to be opened again; null when it is open. */
  private held: (() => void)[] | null = null;
  /** It was closed to be mended, and did not open again yet. */
  private down: Error | null = null;
  private mendAfterMs = 0;
  /** A write has failed since the database was opened: see `markLogEnds`. */
  private cutLogs: (() => void) | null = null;
  private readonly gate = new WriteGate((done) => this.mend(done));

  private readonly options: RocksOptions;

  constructor(
    private readonly location: string,
    options: Partial<RocksOptions> = {},
    private readonly watch: EngineWatch = NOBODY,
  ) {
    this.options = { ...DEFAULTS, ...options };
  }

  async open(): Promise<void> {
    this.rocks = loadRocksdb();
    // RocksDB would let every user of the machine read it.
    if (!existsSync(this.location)) mkdirSync(this.location, { recursive: true, mode: 0o700 });
    this.db = this.rocks.db_init();
    await new Promise<void>((resolve, reject) => {
      this.openDatabase((error) => (error ? reject(error) : resolve()));
    });
    this.isOpen = true;
    this.dropped = droppedLog(this.location);
    if (this.dropped === null) this.forgetDropped();
  }

  /** What was dropped from the log has been made up for, or need not be. */
  forgetDropped(): void {
    this.dropped = null;
    forgetEvents(this.location);
  }

  async close(): Promise<void> {
    if (!this.isOpen) return;
    this.isOpen = false;
    const closed = this.watch.closing();
    for (const iterator of this.iterators) iterator.abandon();
    await this.gate.idle();
    if (this.inUse > 0) await new Promise<void>((resolve) => (this.whenUnused = resolve));
    await new Promise<void>((resolve, reject) => {
      const done = (error: Error | null): void => {
        closed();
        if (error) reject(error);
        else resolve();
      };
      if (this.down === null) this.closeDatabase(done);
      else done(null);
    });
  }

  batch(): WriteBatch {
    return new RocksBatch(this, this.rocks, this.isOpen ? this.rocks.batch_init(this.db) : null);
  }

  getMany(
    keys: readonly Buffer[],
    done: (error: Error | null, values: (Buffer | undefined)[]) => void,
  ): void {
    if (this.held !== null) return void this.held.push(() => this.getMany(keys, done));
    if (!this.enter((error) => done(error, []))) return;
    this.rocks.db_get_many(this.db, keys, GET_OPTIONS, (error, values) => {
      this.leave();
      if (error) this.watch.failed(error);
      done(error, error ? [] : values.map((value) => value ?? undefined));
    });
  }

  getManyNow(): (Buffer | undefined)[] {
    throw new Error('RocksDB has no blocking read yet');
  }

  iterate(range: Range): EngineIterator {
    if (this.held !== null) {
      return new HeldIterator(
        (run) => this.whenOpen(run),
        () => this.iterate(range),
      );
    }
    if (!this.enter(() => {})) return new ClosedIterator();
    const context = this.rocks.iterator_init(this.db, {
      gte: range.from,
      ...(range.seeks !== true && { lt: range.to }),
      reverse: range.reverse === true,
      keys: true,
      values: range.keysOnly !== true,
      keyAsBuffer: true,
      // Otherwise the binding makes an empty buffer for each row, which costs as much as reading the row.
      valueAsBuffer: range.keysOnly !== true,
      fillCache: false,
      highWaterMark: range.aheadBytes ?? ITERATOR_BYTES,
    });
    const iterator: RocksIterator = new RocksIterator(this.rocks, context, range, {
      failed: (error) => this.watch.failed(error),
      isClosing: () => !this.isOpen || this.held !== null,
      leave: () => {
        this.iterators.delete(iterator);
        this.leave();
      },
    });
    this.iterators.add(iterator);
    return iterator;
  }

  stats(): EngineStats {
    const details: Record<string, string | number> = {};
    if (this.isOpen && this.held === null && this.down === null) {
      for (const name of PROPERTIES)
        details[name] = Number(this.rocks.db_get_property(this.db, `rocksdb.${name}`));
      Object.assign(
        details,
        figuresIn((name) => this.rocks.db_get_property(this.db, `rocksdb.${name}`)),
      );
    }
    return { diskBytes: folderBytes(this.location) ?? 0, details };
  }

  health(): EngineHealth {
    if (!this.isOpen || this.held !== null || this.down !== null)
      return { backgroundErrors: 0, writesStopped: false, roomBytes: 0 };
    const property = (name: string): number => Number(this.rocks.db_get_property(this.db, `rocksdb.${name}`));
    return {
      backgroundErrors: property('background-errors'),
      writesStopped: property('is-write-stopped') === 1,
      roomBytes: roomBytes(this.location),
    };
  }

  get tableBytes(): number {
    return folderBytes(this.location, '.sst') ?? 0;
  }

  /** Merges the tables of this range, unless the disk lacks the room. It cannot be interrupted. */
  compact({ from, to }: Range): Promise<void> {
    return new Promise((resolve) => {
      const hasRoom = this.health().roomBytes > this.tableBytes + ROOM_TO_OPEN_BYTES;
      if (!hasRoom || !this.enter(() => {})) return resolve();
      this.rocks.db_compact_range(this.db, from, to, () => {
        this.leave();
        resolve();
      });
    });
  }

  /** Runs at once, or when the database is open again. */
  private whenOpen(run: () => void): void {
    if (this.held === null) run();
    else this.held.push(run);
  }

  write(batch: unknown, sync: boolean, done: Done): void {
    if (!this.isOpen) return void process.nextTick(done, new Error(CLOSED));
    const options = sync ? SYNC : NO_SYNC;
    this.gate.pass((written) => {
      this.rocks.batch_write(batch, options, (error) => {
        if (error) this.cutLogs = markLogEnds(this.location);
        if (error || !sync || process.platform !== 'darwin') return written(error ?? null);
        // On macOS RocksDB's sync ends in the drive's cache. That of Node.js is F_FULLFSYNC, which stores all that was synced before (fcntl(2)).
        syncFolder(this.location).then(() => written(null), written);
      });
    }, done);
  }

  /** False, and `failed` is told, when the engine is closed: the binding would crash the process. */
  private enter(failed: Done): boolean {
    if (this.isOpen && this.down === null) {
      this.inUse++;
      return true;
    }
    process.nextTick(failed, this.down ?? new Error(CLOSED));
    return false;
  }

  private leave(): void {
    this.inUse--;
    if (this.inUse === 0 && this.whenUnused !== null) this.whenUnused();
  }

  private openDatabase(done: Done): void {
    const options = {
      createIfMissing: true,
      cacheSize: this.options.blockCacheBytes,
      writeBufferSize: this.options.memtableBytes,
      maxFileSize: 32 << 20,
      maxOpenFiles: this.options.openTables,
      compression: true,
      // For `droppedLog`.
      infoLogLevel: 'warn',
    };
    this.rocks.db_open(this.db, this.location, options, (error) => {
      done(error ? new Error(`the database in ${this.location} does not open: ${error.message}`) : null);
    });
  }

  private closeDatabase(done: Done): void {
    this.rocks.db_close(this.db, (error) => {
      this.cutLogs?.();
      this.cutLogs = null;
      done(error);
    });
  }

  /**
   * Opens the database anew, which reads the log up to where it broke and begins another. Reads wait meanwhile. Not
   * tried without the room it takes: while the disk is full, reads go on.
   */
  private mend(done: Done): void {
    const notNow = (): void => done(new Error('not now'));
    const now = performance.now();
    if (!this.isOpen) return void process.nextTick(done, new Error(CLOSED));
    if (now < this.mendAfterMs || !hasRoomToOpen(this.location)) return void process.nextTick(notNow);
    this.mendAfterMs = now + MEND_EVERY_MS;
    if (this.down !== null) this.reopen(done);
    else this.whetherRecovering((isSo) => (isSo ? notNow() : this.reopen(done)));
  }

  /**
   * After a flush that failed for lack of room RocksDB tries again by itself, and fails every write with the same words until it has
   * succeeded. Closed before that, it would wait for ever (facebook/rocksdb#11440).
   */
  private whetherRecovering(done: (isSo: boolean) => void): void {
    const probe = this.rocks.batch_init(this.db);
    this.rocks.batch_del(probe, NO_KEY);
    this.rocks.batch_write(probe, NO_SYNC, (error) => done(NO_SPACE.test(error?.message ?? '')));
  }

  private reopen(done: Done): void {
    this.held = [];
    const opened = (error: Error | null): void => {
      this.down = error;
      if (error === null) this.lookForLoss();
      const held = this.held ?? [];
      this.held = null;
      done(error);
      for (const run of held) run();
    };
    if (this.down !== null) return this.openDatabase(opened);
    const closed = this.watch.closing();
    const close = (): void => {
      this.whenUnused = null;
      this.closeDatabase((error) => {
        closed();
        if (error) opened(error);
        else this.openDatabase(opened);
      });
    };
    for (const iterator of this.iterators) iterator.abandon();
    if (this.inUse === 0) close();
    else this.whenUnused = close;
  }

  /** The write that had failed is a torn tail. */
  private lookForLoss(): void {
    try {
      const dropped = droppedLog(this.location);
      if (dropped === null || dropped.isTornTail) this.forgetDropped();
      else this.watch.lostSome(dropped);
    } catch {
      // What cannot be read now the next start reads.
    }
  }
}

const MEND_EVERY_MS = 500;
/** RocksDB's words for ENOSPC. */
const NO_SPACE = /No space left on device/;
/** For the new log, manifest and options, and what RocksDB rounds up. */
const ROOM_TO_OPEN_BYTES = 8 << 20;

/** Opening turns what is in the logs into tables before the logs are deleted. */
function hasRoomToOpen(folder: string): boolean {
  const logs = folderBytes(folder, '.log');
  return logs !== null && roomBytes(folder) > logs + ROOM_TO_OPEN_BYTES;
}

function roomBytes(folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  } catch {
    return 0; // The disk itself is gone.
  }
}

const GET_OPTIONS = { asBuffer: true, fillCache: true };
const PROPERTIES = [
  'estimate-num-keys',
  'cur-size-all-mem-tables',
  'estimate-table-readers-mem',
  'total-sst-files-size',
  'num-running-compactions',
  'estimate-pending-compaction-bytes',
  'actual-delayed-write-rate',
  'is-write-stopped',
  'block-cache-usage',
];
const SYNC = { sync: true };
const NO_SYNC = { sync: false };
const NO_KEY = Buffer.alloc(0);

class RocksBatch implements WriteBatch {
  length = 0;

  constructor(
    private readonly engine: RocksEngine,
    private readonly rocks: RocksBinding,
    /** null: the engine was closed already. */
    private readonly context: unknown,
  ) {}

  put(key: Buffer, value: Buffer): void {
    this.length++;
    if (this.context !== null) this.rocks.batch_put(this.context, key, value);
  }

  del(key: Buffer): void {
    this.length++;
    if (this.context !== null) this.rocks.batch_del(this.context, key);
  }

  write(sync: boolean, done: Done): void {
    this.engine.write(this.context, sync, done);
  }
}

/** null: the disk does not say. */
function folderBytes(folder: string, ending = ''): number | null {
  let bytes = 0;
  try {
    for (const name of readdirSync(folder)) {
      if (!name.endsWith(ending)) continue;
      // Compaction deletes files while we look.
      bytes += statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
    }
  } catch {
    return null;
  }
  return bytes;
}

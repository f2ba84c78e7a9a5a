import { existsSync, mkdirSync } from 'node:fs';
import { type DroppedLog, droppedLog, forgetEvents } from './dropped-log.js';
import type { Done, EngineIterator, EngineStats, Range, StorageEngine, WriteBatch } from './engine.js';
import { memoryOf, type Packed, Packer, pack, unpack } from './packed-buffers.js';
import { type Call, CLOSED } from './rocks-calls.js';
import { ClosedIterator, HeldIterator, RocksIterator } from './rocks-iterator.js';
import { type Replied, rocksThread } from './rocks-thread.js';
import { loadRocksdb } from './rocksdb-binding.js';
import { syncFolder } from './sync-folder.js';
import {
  folderBytes,
  hasRoomToOpen,
  isCheapToOpen,
  ROOM_TO_OPEN_BYTES,
  roomBytes,
} from './tables/disk-room.js';
import { figuresIn } from './tables/figures.js';
import { OpenTables, openTableBytesFor } from './tables/open-tables.js';
import { WriteGate } from './write-gate.js';

export interface RocksOptions {
  /** RocksDB's cache of blocks, bytes. Ours of records stands in front of it. */
  readonly blockCacheBytes: number;
  /** A memtable, bytes. It bounds the log that has to be replayed after a crash, and so the time until the first reply. */
  readonly memtableBytes: number;
  /** The indexes and filters of open tables, bytes. */
  readonly openTableBytes: number;
}

/** For a process that may take so much memory. */
export function rocksOptionsFor(memoryBytes: number): RocksOptions {
  const bytes = Math.min(32 << 20, Math.floor(memoryBytes / 32));
  return { blockCacheBytes: bytes, memtableBytes: bytes, openTableBytes: openTableBytesFor(memoryBytes) };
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

/** RocksDB through npm `rocksdb`, in a thread of its own. See `engine.ts` for what it promises. */
export class RocksEngine implements StorageEngine {
  private readonly thread = rocksThread();
  private readonly id = this.thread.newNumber();
  /** Memory for the rows of a batch, which both threads see; null while a batch has it. */
  private batchRoom: Buffer | null = null;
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
  private readonly gate = new WriteGate((done) => this.mend(done));

  private readonly options: RocksOptions;
  private readonly tables: OpenTables;
  private compactions = 0;

  constructor(
    private readonly location: string,
    options: Partial<RocksOptions> = {},
    private readonly watch: EngineWatch = NOBODY,
  ) {
    this.options = { ...DEFAULTS, ...options };
    this.tables = new OpenTables(location, this.options.openTableBytes);
  }

  async open(): Promise<void> {
    loadRocksdb();
    // RocksDB would let every user of the machine read it.
    if (!existsSync(this.location)) mkdirSync(this.location, { recursive: true, mode: 0o700 });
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
        this.thread.forget(this.id);
        if (error) reject(error);
        else resolve();
      };
      if (this.down === null) this.call({ op: 'close' }, done);
      else done(null);
    });
  }

  batch(): WriteBatch {
    const room = this.batchRoom ?? Buffer.from(new SharedArrayBuffer(BATCH_ROOM_BYTES));
    this.batchRoom = null;
    return new RocksBatch(new Packer(room), (rows, sync, done) =>
      this.write(rows, sync, (error) => {
        this.batchRoom = room;
        done(error);
      }),
    );
  }

  getMany(
    keys: readonly Buffer[],
    done: (error: Error | null, values: (Buffer | undefined)[]) => void,
  ): void {
    if (this.held !== null) return void this.held.push(() => this.getMany(keys, done));
    if (!this.enter((error) => done(error, []))) return;
    this.call({ op: 'get', keys: pack(keys, false) }, (error, { parts }) => {
      this.leave();
      if (error) this.watch.failed(error);
      done(error, error ? [] : unpack(parts!));
    });
  }

  /** While the database is opened anew, its thread holds the read. */
  getManyNow(keys: readonly Buffer[]): (Buffer | undefined)[] {
    if (!this.isOpen) throw new Error(CLOSED);
    try {
      return this.thread.callNow(this.id, { op: 'get', keys: pack(keys, false) });
    } catch (error) {
      this.watch.failed(error as Error);
      throw error;
    }
  }

  iterate(range: Range): EngineIterator {
    if (this.held !== null) {
      return new HeldIterator(
        (run) => this.whenOpen(run),
        () => this.iterate(range),
      );
    }
    if (!this.enter(() => {})) return new ClosedIterator();
    const walk = this.thread.newNumber();
    const { from, to, reverse = false, keysOnly = false, seeks = false, aheadBytes = ITERATOR_BYTES } = range;
    const way = { reverse, keysOnly, seeks, aheadBytes };
    // The snapshot is taken before any later batch is written: calls keep their order.
    this.call({ op: 'iterate', walk, range: pack([from, to], false), way }, null);
    const iterator: RocksIterator = new RocksIterator(walk, {
      call: (call, done) => this.call(call, done),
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
      const [levels, times, ...numbers] = this.properties(['levelstats', 'dbstats', ...PROPERTIES]);
      for (const [i, name] of PROPERTIES.entries()) details[name] = Number(numbers[i]);
      Object.assign(details, figuresIn(levels, times));
    }
    return { diskBytes: folderBytes(this.location) ?? 0, details };
  }

  health(): EngineHealth {
    if (!this.isOpen || this.held !== null || this.down !== null)
      return { backgroundErrors: 0, writesStopped: false, roomBytes: 0 };
    const [errors, stopped] = this.properties(['background-errors', 'is-write-stopped']).map(Number);
    return {
      backgroundErrors: errors,
      writesStopped: stopped === 1,
      roomBytes: roomBytes(this.location),
    };
  }

  get tableBytes(): number {
    return folderBytes(this.location, '.sst') ?? 0;
  }

  /** Merges the tables of this range, unless the disk lacks the room. It cannot be interrupted. */
  compact({ from, to }: Range): Promise<void> {
    return new Promise((resolve) => {
      if (this.held !== null) return void this.held.push(() => resolve(this.compact({ from, to })));
      const hasRoom = this.health().roomBytes > this.tableBytes + ROOM_TO_OPEN_BYTES;
      if (!hasRoom || !this.enter(() => {})) return resolve();
      this.compactions++;
      this.call({ op: 'compact', range: pack([from, to], false) }, () => {
        this.compactions--;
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

  private call(call: Call, done: Replied | null, transfer?: ArrayBuffer[]): void {
    this.thread.call(this.id, call, done, transfer);
  }

  private properties(names: readonly string[]): string[] {
    const call: Call = { op: 'properties', names: names.map((name) => `rocksdb.${name}`) };
    return this.thread.callNow(this.id, call).map(String);
  }

  private write(rows: Packed, sync: boolean, done: Done): void {
    if (!this.isOpen) return void process.nextTick(done, new Error(CLOSED));
    this.gate.pass((passed) => {
      const written: Done = (error) => (error ? passed(error) : this.boundTables(passed));
      const stored = (error: Error | null): void => {
        if (error || !sync || process.platform !== 'darwin') return written(error);
        // On macOS RocksDB's sync ends in the drive's cache. That of Node.js is F_FULLFSYNC, which stores all that was synced before (fcntl(2)).
        syncFolder(this.location).then(() => written(null), written);
      };
      this.call({ op: 'write', rows, sync }, stored, memoryOf(rows));
    }, done);
  }

  /** Opens an outgrown database anew, at a moment when that ends no walk, waits for no compaction and hides no loss. */
  private boundTables(done: Done): void {
    const isFree =
      this.isOpen && this.iterators.size === 0 && this.compactions === 0 && this.dropped === null;
    if (isFree && this.tables.isOutgrown() && isCheapToOpen(this.location)) this.reopen(done);
    else done(null);
  }

  /** False, and `failed` is told, when the engine is closed. */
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
      maxOpenFiles: this.tables.chooseLimit(),
      compression: true,
      // For `droppedLog`.
      infoLogLevel: 'warn',
    };
    this.call({ op: 'open', binary: loadRocksdb().binary, location: this.location, options }, done);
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
    const probe: Call = { op: 'write', rows: pack([NO_KEY, undefined], false), sync: false, isProbe: true };
    this.call(probe, (error) => done(NO_SPACE.test(error?.message ?? '')));
  }

  private reopen(done: Done): void {
    this.held = [];
    const opened = (error: Error | null): void => {
      this.down = error;
      if (error === null) this.lookForLoss();
      const held = this.held ?? [];
      this.held = null;
      // First, or a held walk would see a later batch.
      for (const run of held) run();
      done(error);
    };
    if (this.down !== null) return this.openDatabase(opened);
    const closed = this.watch.closing();
    const close = (): void => {
      this.whenUnused = null;
      // Both at once: a blocking read between them would find it closed.
      this.call({ op: 'close' }, closed);
      this.openDatabase(opened);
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

/** The backlog hands over 1 to 3 MB at a time. */
const BATCH_ROOM_BYTES = 4 << 20;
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
const NO_KEY = Buffer.alloc(0);

class RocksBatch implements WriteBatch {
  length = 0;

  constructor(
    private readonly rows: Packer,
    private readonly send: (rows: Packed, sync: boolean, done: Done) => void,
  ) {}

  put(key: Buffer, value: Buffer | undefined): void {
    this.length++;
    this.rows.add(key);
    this.rows.add(value);
  }

  del(key: Buffer): void {
    this.put(key, undefined);
  }

  write(sync: boolean, done: Done): void {
    this.send(this.rows.packed, sync, done);
  }
}

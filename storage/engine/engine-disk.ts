import { CommitLog, type CommitLogOptions } from './commit-log.js';
import {
  commitLogBytes,
  hasCommitLog,
  missingCommitLogFiles,
  openCommitLogFiles,
} from './commit-log-files.js';
import { type CompletionCallback, DISK_FULL_PATTERN } from './engine.js';
import { CommitLoggedEngine } from './engine-logged.js';
import { type EngineHealth, type EngineListener, RocksEngine, type RocksOptions } from './engine-rocksdb.js';
import { SYSTEM_COMMIT_LOG_CLOCK } from './log-clock.js';
import type { LogFrame } from './log-frame.js';
import { truncateRocksLogsAtFirstHole } from './recovery/cut-at-hole.js';
import type { DroppedWalReport } from './recovery/dropped-log.js';
import type { DiskUse } from './space/reserve.js';
import { RowSplittingEngine } from './split/engine-split.js';
import { folderBytes, freeDiskBytes, MIN_FREE_BYTES_TO_OPEN } from './tables/disk-room.js';
import { APPLIED_LOG_SEQ_KEY } from './write-behind.js';

/**
 * How long `close` waits for a running `compact`, in ms, before it calls `EngineListener.closing` and starts
 * to close the database anyway.
 */
const MERGES_WITHIN_MS = 20_000;
/** How long a replay waits for room, as does `compact` before each range, and how often they look, in ms. */
const ROOM_WITHIN_MS = 5000;
const ROOM_POLL_MS = 100;
/** No row has this key, and all rows come after it. */
const BEFORE_ALL_ROWS = Buffer.alloc(1);

export interface DiskEngineOptions extends Partial<RocksOptions> {
  readonly commitLog?: CommitLogOptions;
  readonly burstBytes?: number;
  /** True if the last run synced everything, so that no hole in its files comes from a power loss. */
  readonly isAfterCleanStop?: boolean;
  /** Set by a program that does not raise the folder's format, which may be too low for rows in parts. */
  readonly keepsRowsWhole?: boolean;
}

/** The storage engine of a real node: RocksDB with a commit log in front of it. */
export class DiskEngine extends CommitLoggedEngine {
  /** Called with the size of each batch, before it is logged. */
  onWrite: (bytes: number) => void = () => {};
  /** See `CommitLog.onSync`. */
  onSync: (ms: number) => void = () => {};
  private readonly rocks: RocksEngine;
  private merging: Promise<Error | null> | null = null;
  private isClosing = false;

  constructor(
    private readonly location: string,
    private readonly options: DiskEngineOptions = {},
    private readonly watch?: EngineListener,
  ) {
    const rocks = new RocksEngine(location, options, watch);
    const sizes = options.keepsRowsWhole ? { aboveBytes: Infinity, partBytes: Infinity } : undefined;
    const longRows = new RowSplittingEngine(rocks, SYSTEM_COMMIT_LOG_CLOCK.defer, sizes);
    super(longRows, () => {
      const log = new CommitLog(openCommitLogFiles(location), options.commitLog);
      log.onSync = (ms) => this.onSync(ms);
      return log;
    });
    this.rocks = rocks;
  }

  override async open(writable?: () => Promise<void>): Promise<void> {
    if (hasCommitLog(this.location))
      await truncateRocksLogsAtFirstHole(this.location, () => this.syncedInDatabase());
    else if (this.options.isAfterCleanStop !== true) await truncateRocksLogsAtFirstHole(this.location, null);
    await super.open(writable);
  }

  /**
   * RocksDB resumes its compactions when it opens, and one that does not fit takes all free space. So a
   * replay that finds the disk full begins again, and its write takes that space back (`RocksEngine.mend`).
   */
  override start(done: CompletionCallback, waitedMs = 0): void {
    super.start((error) => {
      if (error === null || !DISK_FULL_PATTERN.test(error.message)) return done(error);
      if (waitedMs < ROOM_WITHIN_MS)
        return void SYSTEM_COMMIT_LOG_CLOCK.setTimer(ROOM_POLL_MS, () =>
          this.start(done, waitedMs + ROOM_POLL_MS),
        );
      const advice = 'the disk has no room to recover the last writes: free some space, and start again';
      done(new Error(`${advice} (${error.message})`));
    });
  }

  private syncedInDatabase(): number | undefined {
    // Opening the log would create a deleted file, and so hide the loss.
    if (this.absentFiles().length > 0) return undefined;
    const log = new CommitLog(openCommitLogFiles(this.location));
    try {
      return log.syncedInDatabase();
    } finally {
      log.close();
    }
  }

  protected override absentFiles(): string[] {
    return missingCommitLogFiles(this.location);
  }

  /**
   * What was lost from the commit log or RocksDB's log at this or an earlier open. Null if nothing was lost
   * since `forgetDropped`.
   */
  get dropped(): DroppedWalReport | null {
    const { dropped } = this.rocks;
    return this.missing !== null && dropped?.isTornTail !== false ? this.missing : dropped;
  }

  /** Clears the record of lost log data, once the loss has been repaired or found harmless. */
  forgetDropped(): void {
    this.forgetMissing();
    this.rocks.forgetDropped();
  }

  findLostTable(): Error | null {
    return this.rocks.findLostTable();
  }

  override write(frame: LogFrame, sync: boolean, done: CompletionCallback): void {
    this.onWrite(frame.length);
    super.write(frame, sync, done);
  }

  /**
   * A batch lies in the commit log and in the tables at once, and a part of it in RocksDB's log too. The
   * ballast has room for one memtable of rows.
   */
  protected override hasRoomFor(batchBytes: number, waitingBytes: number): boolean {
    const unstoredBytes = batchBytes + waitingBytes;
    if (unstoredBytes <= this.memtableBytes) return true;
    return this.freeBytes >= batchBytes + unstoredBytes + Math.min(unstoredBytes, MIN_FREE_BYTES_TO_OPEN);
  }

  get memtableBytes(): number {
    return this.rocks.options.memtableBytes;
  }

  get burstBytes(): number | undefined {
    return this.options.burstBytes;
  }

  get freeBytes(): number {
    return freeDiskBytes(this.location);
  }

  diskUse(): DiskUse {
    const { location, freeBytes } = this;
    const tables = this.rocks.tableUse();
    const ownLogs = folderBytes(location, '.log');
    const logBytes = ownLogs === null ? 0 : ownLogs + commitLogBytes(location);
    return { freeBytes, ...tables, logBytes };
  }

  get tableBytes(): number {
    return this.rocks.tableBytes;
  }

  /**
   * Compacts all tables, one key range at a time, split at `borders`. Resolves with the error of the first
   * range that failed, or null. `close` waits for the current range and cancels the others.
   */
  async compact(borders: readonly Buffer[], hasRoom = (): boolean => true): Promise<Error | null> {
    // The commit log empties a long file only after an append, and a full node may get none.
    const batch = this.batch();
    batch.del(BEFORE_ALL_ROWS);
    await new Promise((resolve) => batch.write(false, resolve));
    await this.handOver();
    const ends = [BEFORE_ALL_ROWS, ...borders, APPLIED_LOG_SEQ_KEY];
    let failure: Error | null = null;
    for (let i = 1; i < ends.length && !this.isClosing; i++) {
      if (!(await this.getsRoom(hasRoom))) return failure ?? new Error('the disk has too little free space');
      if (this.isClosing) break;
      this.merging = this.rocks.compact({ from: ends[i - 1], to: ends[i] });
      const error = await this.merging;
      failure ??= error;
      this.merging = null;
    }
    return failure;
  }

  /** The tables that the last range has replaced are deleted a moment later, or when their walks end. */
  private async getsRoom(hasRoom: () => boolean): Promise<boolean> {
    for (let waitedMs = 0; !this.isClosing && !hasRoom(); waitedMs += ROOM_POLL_MS) {
      if (waitedMs >= ROOM_WITHIN_MS) return false;
      await new Promise<void>((resolve) => SYSTEM_COMMIT_LOG_CLOCK.setTimer(ROOM_POLL_MS, resolve));
    }
    return true;
  }

  /** Closes the engine and notifies the watcher first, because RocksDB may hang on the final writes. */
  override async close(): Promise<void> {
    this.isClosing = true;
    if (this.merging !== null) await this.merged(this.merging);
    const closed = this.watch?.closing();
    await super.close().finally(closed);
  }

  private merged(merging: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const timer = SYSTEM_COMMIT_LOG_CLOCK.setTimer(MERGES_WITHIN_MS, resolve);
      void merging.then(() => resolve()).then(() => SYSTEM_COMMIT_LOG_CLOCK.clearTimer(timer));
    });
  }

  health(): EngineHealth {
    return this.rocks.health();
  }
}

import { CommitLog, type CommitLogOptions } from './commit-log.js';
import { absentLogFiles, hasCommitLog, openLogFiles } from './commit-log-files.js';
import { LoggedEngine } from './engine-logged.js';
import { type EngineHealth, type EngineWatch, RocksEngine, type RocksOptions } from './engine-rocksdb.js';
import { SYSTEM_CLOCK } from './log-clock.js';
import { cutAtHole } from './recovery/cut-at-hole.js';
import type { DroppedLog } from './recovery/dropped-log.js';
import { SplittingEngine } from './split/engine-split.js';
import { LOGGED_ROW } from './write-behind.js';

/**
 * How long `close` waits for a running `compact`, in ms, before it calls `EngineWatch.closing` and starts to
 * close the database anyway.
 */
const MERGES_WITHIN_MS = 20_000;

export interface DiskOptions extends Partial<RocksOptions> {
  readonly commitLog?: CommitLogOptions;
  /** True if the last run synced everything, so that no hole in its files comes from a power loss. */
  readonly isAfterCleanStop?: boolean;
  /** Set by a program that does not raise the folder's format, which may be too low for rows in parts. */
  readonly keepsRowsWhole?: boolean;
}

/** The storage engine of a real node: RocksDB with a commit log in front of it. */
export class DiskEngine extends LoggedEngine {
  private readonly rocks: RocksEngine;
  private merging: Promise<Error | null> | null = null;
  private isClosing = false;

  constructor(
    private readonly location: string,
    private readonly options: DiskOptions = {},
    private readonly watch?: EngineWatch,
  ) {
    const rocks = new RocksEngine(location, options, watch);
    const sizes = options.keepsRowsWhole ? { aboveBytes: Infinity, partBytes: Infinity } : undefined;
    const longRows = new SplittingEngine(rocks, SYSTEM_CLOCK.defer, sizes);
    super(longRows, () => new CommitLog(openLogFiles(location), options.commitLog));
    this.rocks = rocks;
  }

  override async open(writable?: () => Promise<void>): Promise<void> {
    if (hasCommitLog(this.location)) await cutAtHole(this.location, () => this.syncedInDatabase());
    else if (this.options.isAfterCleanStop !== true) await cutAtHole(this.location, null);
    await super.open(writable);
  }

  private syncedInDatabase(): number | undefined {
    // Opening the log would create a deleted file, and so hide the loss.
    if (this.absentFiles().length > 0) return undefined;
    const log = new CommitLog(openLogFiles(this.location));
    try {
      return log.syncedInDatabase();
    } finally {
      log.close();
    }
  }

  protected override absentFiles(): string[] {
    return absentLogFiles(this.location);
  }

  /**
   * What was lost from the commit log or RocksDB's log at this or an earlier open. Null if nothing was lost
   * since `forgetDropped`.
   */
  get dropped(): DroppedLog | null {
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

  get mayCompact(): boolean {
    return this.rocks.mayCompact;
  }

  get tableBytes(): number {
    return this.rocks.tableBytes;
  }

  /**
   * Compacts all tables, one key range at a time, split at `borders`. Resolves with the error of the first
   * range that failed, or null. `close` waits for the current range and cancels the others.
   */
  async compact(borders: readonly Buffer[]): Promise<Error | null> {
    await this.handOver();
    const ends = [Buffer.alloc(1), ...borders, LOGGED_ROW];
    let failure: Error | null = null;
    for (let i = 1; i < ends.length && !this.isClosing; i++) {
      this.merging = this.rocks.compact({ from: ends[i - 1], to: ends[i] });
      const error = await this.merging;
      failure ??= error;
      this.merging = null;
    }
    return failure;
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
      const timer = SYSTEM_CLOCK.setTimer(MERGES_WITHIN_MS, resolve);
      void merging.then(() => resolve()).then(() => SYSTEM_CLOCK.clearTimer(timer));
    });
  }

  health(): EngineHealth {
    return this.rocks.health();
  }
}

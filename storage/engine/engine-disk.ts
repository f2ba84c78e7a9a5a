import { LOGGED_ROW } from './backlog.js';
import { CommitLog } from './commit-log.js';
import { openLogFiles } from './commit-log-files.js';
import type { DroppedLog } from './dropped-log.js';
import { LoggedEngine } from './engine-logged.js';
import { type EngineHealth, type EngineWatch, RocksEngine, type RocksOptions } from './engine-rocksdb.js';
import { SYSTEM_CLOCK } from './log-clock.js';

/** A close waits so long for a merge before its own time begins to count, ms. */
const MERGES_WITHIN_MS = 20_000;

/** What a node keeps on its disk: RocksDB, with a log in front of it. */
export class DiskEngine extends LoggedEngine {
  private readonly rocks: RocksEngine;
  private merging: Promise<void> | null = null;
  private isClosing = false;

  constructor(
    location: string,
    options?: Partial<RocksOptions>,
    private readonly watch?: EngineWatch,
  ) {
    const rocks = new RocksEngine(location, options, watch);
    super(rocks, () => new CommitLog(openLogFiles(location)));
    this.rocks = rocks;
  }

  /** What the logs lacked when this was opened, or at an open before, unless `forgetDropped` was called since. */
  get dropped(): DroppedLog | null {
    const { dropped } = this.rocks;
    return this.missing !== null && dropped?.isTornTail !== false ? this.missing : dropped;
  }

  /** It has been made up for, or need not be. */
  forgetDropped(): void {
    this.forgetMissing();
    this.rocks.forgetDropped();
  }

  get tableBytes(): number {
    return this.rocks.tableBytes;
  }

  /** Merges all tables, in the parts that these keys divide: old and new tables of one part are on the disk at once, and `close` waits for it. */
  async compact(borders: readonly Buffer[]): Promise<void> {
    const ends = [Buffer.alloc(1), ...borders, LOGGED_ROW];
    for (let i = 1; i < ends.length && !this.isClosing; i++) {
      this.merging = this.rocks.compact({ from: ends[i - 1], to: ends[i] });
      await this.merging;
      this.merging = null;
    }
  }

  /** RocksDB may never be done with what it is given last. */
  override async close(): Promise<void> {
    this.isClosing = true;
    if (this.merging !== null) await this.merged(this.merging);
    const closed = this.watch?.closing();
    await super.close().finally(closed);
  }

  private merged(merging: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = SYSTEM_CLOCK.setTimer(MERGES_WITHIN_MS, resolve);
      void merging.then(resolve).then(() => SYSTEM_CLOCK.clearTimer(timer));
    });
  }

  health(): EngineHealth {
    return this.rocks.health();
  }
}

import type { Log } from '../../cluster/environment.js';
import type { NodeAssembly } from '../../cluster/node/index.js';
import { commitLogBytes } from '../../storage/engine/commit-log-files.js';
import type { DiskEngine } from '../../storage/engine/engine-disk.js';
import { BallastFile } from '../../storage/engine/space/ballast.js';
import { DiskSpaceMonitor } from '../../storage/engine/space/disk-space.js';
import { folderBytes, freeDiskBytes, MIN_FREE_BYTES_TO_OPEN } from '../../storage/engine/tables/disk-room.js';
import { databasePathOf } from '../../storage/folder/index.js';
import type { Settings } from '../settings/config/index.js';

const GAVE_UP =
  'the disk has no room left, so the node has deleted its ballast file, and can still delete keys: find out what fills the disk';

/**
 * Returns the disk space available to the node of this data folder, including what it already uses, in bytes.
 */
export function diskCapacityOf(dir: string): number {
  return freeDiskBytes(dir) + (folderBytes(databasePathOf(dir)) ?? 0) + new BallastFile(dir).bytes;
}

/** Returns the size of the live keys and their derived rows, or undefined until they have been measured. */
export function liveDataBytes({ records: { counts, recounter }, store }: NodeAssembly): number | undefined {
  return recounter.known && counts.isMeasured ? counts.bytes + store.derived.bytes : undefined;
}

/**
 * Frees the reserved disk space (the ballast) if there is no room to flush the last run's write-ahead logs
 * into tables.
 */
export function freeBallastForStartup(dir: string, log: Log): void {
  const [ballast, database] = [new BallastFile(dir), databasePathOf(dir)];
  const { bytes } = ballast;
  const ownLogs = bytes === 0 ? null : folderBytes(database, '.log');
  if (ownLogs === null || freeDiskBytes(dir) > ownLogs + commitLogBytes(database) + MIN_FREE_BYTES_TO_OPEN)
    return;
  ballast.giveUp();
  log.warn({ bytes }, GAVE_UP);
}

/** Connects the watch over the disk's free space to the engine's writes, the cluster and the log. */
export class DiskSpaceWatch {
  readonly space: DiskSpaceMonitor;
  private readonly ballast: BallastFile;
  private isRunning = false;

  constructor(
    cluster: NodeAssembly,
    private readonly engine: DiskEngine,
    private readonly settings: Settings,
    log: Log,
  ) {
    const { fullDisks, sweeper } = cluster;
    this.ballast = new BallastFile(settings.values.dir);
    this.space = new DiskSpaceMonitor({
      freeBytes: () => engine.freeBytes,
      use: () => engine.diskUse(),
      liveBytes: () => liveDataBytes(cluster),
      memtableBytes: engine.memtableBytes,
      ballast: this.ballast,
      reserve: () => settings.values.diskReserve,
      isFlushed: () => !sweeper.flushes.isDone,
      isNeeded: () => fullDisks.isNeeded,
      measured: (freeBytes) => fullDisks.setOwnFreeBytes(freeBytes),
      changed: (pressure, wasFull) => {
        const { isFull, reserveBytes } = this.space;
        const facts = { free: engine.freeBytes, reserve: reserveBytes };
        if (isFull && !wasFull)
          log.warn(facts, 'the disk is full, except for its reserve: delete keys, or add disk space');
        if (wasFull && !isFull) log.info(facts, 'the disk has room again; no action is needed');
        if (isFull || wasFull)
          fullDisks.setOwn(pressure === 'none' || pressure === 'near' ? undefined : pressure);
      },
      gaveUpBallast: (bytes) => log.warn({ bytes }, GAVE_UP),
    });
    cluster.changes.onFlushed.push(() => this.space.flushed());
  }

  start(): void {
    this.isRunning = true;
    this.engine.onWrite = (bytes) => {
      if (this.space.logged(bytes)) setImmediate(this.measure);
    };
    this.settings.onChange('disk-reserve', this.measure);
    this.measure();
  }

  stop(): Promise<void> {
    this.isRunning = false;
    return this.ballast.stop();
  }

  /** The fields for the persistence section of INFO. */
  figures(): Record<string, number> {
    this.measure();
    return {
      disk_free_bytes: this.engine.freeBytes,
      disk_reserve_bytes: this.space.reserveBytes,
      disk_ballast_bytes: this.ballast.bytes,
    };
  }

  private readonly measure = (): void => {
    if (this.isRunning) this.space.measure();
  };
}

import { mkdir, readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Log } from '../../../cluster/environment.js';
import type { SettingValues } from '../../settings/config/index.js';

/** A failed backup is tried again after so long, or in the next period if that comes sooner, ms. */
const RETRY_MS = 300_000;
/** `ringkv-20270131T020000Z-0123abcd.rdb`: when it began, and the beginning of the node's id. */
const NAME = /^ringkv-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-(\w+)\.rdb$/;
const ID_DIGITS = 8;

export interface ScheduleHost {
  readonly values: Pick<SettingValues, 'dir' | 'backupDir' | 'backupInterval' | 'backupKeep'>;
  readonly nodeId: () => string;
  /** Unix ms. */
  readonly now: () => number;
  readonly log: Log;
  /** Runs `prepare`, and writes a backup. It reports a failure of either, and then rejects. */
  readonly write: (path: string, prepare: () => Promise<unknown>) => Promise<void>;
}

/**
 * One backup in each period of `backup-interval`. The names of the files are its only memory, so a restart
 * neither skips a backup nor adds one. It knows only files with this node's id, so nodes may share a folder.
 *
 * It deletes no file that is older than the data folder. A node with a fixed `node-id` may have lost its
 * disk: then those files are all that is left of its data, and its new ones are empty.
 */
export class Schedule {
  /** When the newest file that it has seen was begun, Unix ms; 0: there is none. */
  newestMs = 0;
  private doneMs: number | undefined;
  private failedMs: number | undefined;
  private isBusy = false;

  constructor(private readonly host: ScheduleHost) {}

  /** To be called every second. It never rejects. `createdMs`: of the data folder. */
  async look(createdMs: number): Promise<void> {
    const now = this.host.now();
    // Names have whole seconds, so this one would look older than the data folder.
    if (Math.floor(now / 1000) === Math.floor(createdMs / 1000)) return;
    if (this.host.values.backupInterval === 0 || this.isBusy || this.isInPeriod(this.doneMs, now)) return;
    if (this.isInPeriod(this.failedMs, now) && now - this.failedMs! < RETRY_MS) return;
    this.isBusy = true;
    try {
      await this.backUp(now, createdMs);
    } catch {
      this.failedMs = this.host.now();
    } finally {
      this.isBusy = false;
    }
  }

  private async backUp(now: number, createdMs: number): Promise<void> {
    const { values, log } = this.host;
    const folder = resolve(values.dir, values.backupDir);
    const times = await this.timesIn(folder);
    this.newestMs = times.findLast((ms) => ms <= now) ?? 0;
    this.doneMs = times.find((ms) => this.isInPeriod(ms, now));
    if (this.doneMs !== undefined) return;
    await this.host.write(join(folder, this.nameOf(now)), () =>
      mkdir(folder, { recursive: true, mode: 0o700 }),
    );
    this.doneMs = now;
    const older = times.filter((ms) => ms > createdMs);
    for (const ms of older.slice(0, Math.max(0, older.length + 1 - values.backupKeep)))
      await rm(join(folder, this.nameOf(ms)), { force: true }).catch((err) =>
        log.warn(
          { err },
          'an old backup could not be deleted; the new backup is complete, and the next scheduled one tries the deletion again',
        ),
      );
  }

  private isInPeriod(ms: number | undefined, now: number): boolean {
    const periodMs = this.host.values.backupInterval * 1000;
    return ms !== undefined && Math.floor(ms / periodMs) === Math.floor(now / periodMs);
  }

  private nameOf(ms: number): string {
    const time = new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');
    return `ringkv-${time}-${this.host.nodeId().slice(0, ID_DIGITS)}.rdb`;
  }

  /** Of this node's files, the oldest first. */
  private async timesIn(folder: string): Promise<number[]> {
    const names = await readdir(folder).catch(() => []);
    return names.sort().flatMap((name) => {
      const ms = NAME.test(name) ? Date.parse(name.replace(NAME, '$1-$2-$3:$4:$5')) : Number.NaN;
      return !Number.isNaN(ms) && name === this.nameOf(ms) ? ms : [];
    });
  }
}

import { constants } from 'node:fs';
import { copyFile, link, mkdir, open, stat, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { syncFolder, WholeFile } from '../../../storage/folder/index.js';
import { size } from '../../protocol/formats/index.js';
import { isOwnBackup } from '../../services/rdb/index.js';
import type { Backup } from './backup.js';

/**
 * Disk space that a backup must leave free for the database: `RESERVE_BYTES`, or `RESERVE_SHARE` of the disk
 * if that is less. A backup that would use this space fails.
 */
const RESERVE_BYTES = 256 << 20;
const RESERVE_SHARE = 0.1;

/** Writes the backup to a temporary file, which replaces the file at `path` only when it is complete. */
export async function writeBackup(backup: Backup, path: string): Promise<void> {
  const file = await WholeFile.begin(path);
  try {
    while (!backup.isWhole) {
      const bytes = await backup.nextPiece();
      await leaveReserve(dirname(path), bytes.length);
      await file.write(bytes);
    }
    await file.commit();
  } finally {
    await file.discard();
  }
}

/**
 * If RingKV did not write the file at `path`, keeps it as `<path>.original` (or `.original-N`) before a
 * backup replaces it. That file is the user's way back to Redis, and may hold data that was skipped when it
 * was loaded.
 */
export async function keepOriginal(path: string): Promise<void> {
  const file = await stat(path).catch(() => undefined);
  if (!file?.isFile() || (await isOwnBackup(path))) return;
  for (let n = 1; ; n++) {
    const kept = `${path}.original${n === 1 ? '' : `-${n}`}`;
    const other = await stat(kept).catch(() => undefined);
    if (other !== undefined && other.ino !== file.ino) continue;
    // Some file systems have no hard links.
    if (other === undefined) await link(path, kept).catch(() => copySynced(path, kept));
    // The second name must be on the disk before the first one is given to the backup.
    return syncFolder(dirname(path));
  }
}

async function copySynced(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_EXCL);
  const copy = await open(to, 'r');
  await copy.sync().finally(() => copy.close());
}

/** Makes a folder and its missing parents, so that a power loss cannot take them away with their backups. */
export async function makeSyncedFolder(path: string): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true, mode: 0o700 });
  for (let made = resolve(path); first !== undefined && made.startsWith(first); made = dirname(made))
    await syncFolder(dirname(made)).catch((error: NodeJS.ErrnoException) => {
      // A folder may be writable without being readable.
      if (error.code !== 'EACCES') throw error;
    });
}

/** Rejects if writing this many bytes would use the space that backups leave free. */
export async function leaveReserve(folder: string, bytes: number): Promise<void> {
  const { bsize, blocks, bavail } = await statfs(folder);
  const reserve = Math.min(RESERVE_BYTES, Math.floor(blocks * bsize * RESERVE_SHARE));
  // Some network file systems report a size of 0.
  if (blocks > 0 && bavail * bsize - bytes < reserve)
    throw new Error(
      `it would leave less than ${size(reserve)} free on the disk of ${folder}: free some space there`,
    );
}

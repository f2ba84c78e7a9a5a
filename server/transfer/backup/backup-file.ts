import { constants } from 'node:fs';
import { copyFile, link, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { WholeFile } from '../../../storage/folder/index.js';
import { size } from '../../formats/index.js';
import { isOwnBackup } from '../rdb/index.js';
import type { Backup } from './backup.js';

/**
 * A backup leaves so much of a disk to the database, or this share of a small disk. It fails rather than take
 * that.
 */
const RESERVE_BYTES = 256 << 20;
const RESERVE_SHARE = 0.1;

/** The file at `path` stays as it is unless this resolves. */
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
 * Gives a file that RingKV has not written a second name, before a backup takes its place. It is the user's
 * way back to Redis, and may hold what was left out when it was loaded.
 */
export async function keepOriginal(path: string): Promise<void> {
  const file = await stat(path).catch(() => undefined);
  if (!file?.isFile() || (await isOwnBackup(path))) return;
  for (let n = 1; ; n++) {
    const kept = `${path}.original${n === 1 ? '' : `-${n}`}`;
    const other = await stat(kept).catch(() => undefined);
    // Some file systems have no links.
    if (other === undefined)
      return link(path, kept).catch(() => copyFile(path, kept, constants.COPYFILE_EXCL));
    if (other.ino === file.ino) return;
  }
}

async function leaveReserve(folder: string, bytes: number): Promise<void> {
  const { bsize, blocks, bavail } = await statfs(folder);
  const reserve = Math.min(RESERVE_BYTES, Math.floor(blocks * bsize * RESERVE_SHARE));
  // Some network file systems tell no size.
  if (blocks > 0 && bavail * bsize - bytes < reserve)
    throw new Error(
      `it would leave less than ${size(reserve)} free on the disk of ${folder}: free some space there`,
    );
}

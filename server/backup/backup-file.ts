import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { WholeFile } from '../../storage/folder/index.js';
import { size } from '../formats/index.js';
import type { Backup } from './backup.js';

/** A backup leaves so much of a disk to the database, or this share of a small disk. It fails rather than take that. */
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

async function leaveReserve(folder: string, bytes: number): Promise<void> {
  const { bsize, blocks, bavail } = await statfs(folder);
  const reserve = Math.min(RESERVE_BYTES, Math.floor(blocks * bsize * RESERVE_SHARE));
  // Some network file systems tell no size.
  if (blocks > 0 && bavail * bsize - bytes < reserve)
    throw new Error(`it would leave less than ${size(reserve)} free on the disk of ${folder}`);
}

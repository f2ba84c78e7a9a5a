import { readdirSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** For the new log, manifest and options, and what RocksDB rounds up. */
export const ROOM_TO_OPEN_BYTES = 8 << 20;
/** Blocking reads wait while the logs are replayed: about 50 ms for each MB. They are this short after a flush. */
const SHORT_LOG_BYTES = 4 << 20;
const AMPLE_ROOM_BYTES = 256 << 20;

/** Opening turns what is in the logs into tables before the logs are deleted. */
export function hasRoomToOpen(folder: string): boolean {
  const logs = folderBytes(folder, '.log');
  return logs !== null && roomBytes(folder) > logs + ROOM_TO_OPEN_BYTES;
}

/** For an opening that can wait: it is quick, and will not fail for lack of room. */
export function isCheapToOpen(folder: string): boolean {
  const logs = folderBytes(folder, '.log');
  return logs !== null && logs <= SHORT_LOG_BYTES && roomBytes(folder) > AMPLE_ROOM_BYTES;
}

export function roomBytes(folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  } catch {
    return 0; // The disk itself is gone.
  }
}

/** null: the disk does not say. */
export function folderBytes(folder: string, ending = ''): number | null {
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

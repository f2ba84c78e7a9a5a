import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DiskFile } from './log-file.js';
import { syncFolderNow } from './sync-folder.js';

/**
 * The two files of the commit log. They are inside the database folder, so that moving or copying it includes
 * them. RocksDB ignores files with unknown names.
 */
const NAMES = ['commits-a', 'commits-b'] as const;

/**
 * Opens or creates both log files, and syncs the folder. Most starts create them, and synced data would be
 * lost if a file's directory entry were lost.
 */
export function openLogFiles(databasePath: string): readonly [DiskFile, DiskFile] {
  const files: DiskFile[] = [];
  try {
    for (const name of NAMES) files.push(new DiskFile(join(databasePath, name)));
    syncFolderNow(databasePath);
    return [files[0], files[1]];
  } catch (error) {
    for (const file of files) file.close();
    throw error;
  }
}

/** Whether commit log files exist. If so, they may hold writes that the database lacks. */
export function hasCommitLog(databasePath: string): boolean {
  return absentLogFiles(databasePath).length < NAMES.length;
}

export function commitLogBytes(databasePath: string): number {
  return NAMES.reduce(
    (sum, name) => sum + (statSync(join(databasePath, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Returns the names of the commit log's files that do not exist. */
export function absentLogFiles(databasePath: string): string[] {
  return NAMES.filter((name) => !existsSync(join(databasePath, name)));
}

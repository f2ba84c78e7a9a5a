// Corrects the checkpoints in continuous backups of releases up to 0.28.3, which took no notice of jumps of
// the leader's clock. Their checkpoints claim the seconds that a jump skipped. After a step back they wrote
// no checkpoint, although the log went on.

import '../../../types/index.js';
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { REPLICATION_ID_DIGITS } from '../../../call/index.js';
import { ReadError, readAof } from '../../../rdb/index.js';
import {
  BACKUP_CHECKPOINT_FILE,
  BACKUP_CLOCK_JUMP_SECONDS,
  BACKUP_LOG_FILE,
  type BackupCheckpoint,
  type BackupGeneration,
  spansCoverSecond,
  type UnixSecondRange,
  writeBackupCheckpoint,
} from '../generation.js';

const STAMP = /#TS:(\d{1,12})\r\n/g;
const LONGEST_STAMP_BYTES = 18;
/** Recorders up to 0.41.0 corrected such checkpoints too, but gave them all this one id. */
const SHARED_RETIRED_ID = '0'.repeat(REPLICATION_ID_DIGITS);

/** Corrects the checkpoints of such releases in memory, for a reader that may not write to the folder. */
export async function fixOldBackupCheckpointsInMemory(
  generations: readonly BackupGeneration[],
): Promise<void> {
  for (const generation of generations.filter(isUnchecked)) generation.checkpoint = await checked(generation);
}

/** Corrects them on the disk too. Each file is replaced whole, so the next run goes on after a crash. */
export async function fixOldBackupCheckpointsOnDisk(generations: readonly BackupGeneration[]): Promise<void> {
  for (const generation of generations.filter(isUnchecked)) {
    const checkpoint = await checked(generation);
    // The offset does not count the commands that were found behind it, so the log must not be resumed.
    const isLonger = checkpoint.logBytes > generation.checkpoint.logBytes;
    generation.checkpoint = isLonger ? { ...checkpoint, id: retiredId(checkpoint.id) } : checkpoint;
    // Old generations must still be deleted if the disk is too full for this.
    await writeBackupCheckpoint(generation.path, generation.checkpoint).catch(() => {});
  }
}

function isUnchecked({ checkpoint }: BackupGeneration): boolean {
  return checkpoint.clockSecond === undefined || checkpoint.id === SHARED_RETIRED_ID;
}

/** Returns an id that no source has. The logs of different streams keep different ids. */
function retiredId(id: string): string {
  return createHash('sha256').update(id).digest('hex').slice(0, REPLICATION_ID_DIGITS);
}

async function checked({ path, checkpoint }: BackupGeneration): Promise<BackupCheckpoint> {
  if (checkpoint.id === SHARED_RETIRED_ID) return { ...checkpoint, id: retiredId(basename(path)) };
  const { lastStamp, logBytes, gaps = [] } = checkpoint;
  const log = join(path, BACKUP_LOG_FILE);
  const found = await stat(log).catch(() => undefined);
  if (found === undefined) return { ...checkpoint, clockSecond: lastStamp };
  const jumps = (await jumpsIn(log, checkpoint)).filter(({ from }) => !spansCoverSecond(gaps, from));
  // A tail of the last moments may be torn anywhere. A stalled checkpoint hides writes that are much older.
  const checkpointMs = Math.min((await stat(join(path, BACKUP_CHECKPOINT_FILE))).mtimeMs, found.mtimeMs);
  const hasStalled =
    jumps.length > 0 ||
    1000 * (lastStamp - BACKUP_CLOCK_JUMP_SECONDS) > Date.now() ||
    found.mtimeMs - checkpointMs > 1000 * BACKUP_CLOCK_JUMP_SECONDS;
  return {
    ...checkpoint,
    logBytes: hasStalled && found.size > logBytes ? await endOfWholeCommands(log, logBytes) : logBytes,
    clockSecond: lastStamp,
    gaps: [...gaps, ...jumps].sort((a, b) => a.from - b.from),
  };
}

/** Searches the bytes, which is faster than parsing. A value that looks like a timestamp adds no jump. */
async function jumpsIn(log: string, { firstStamp, lastStamp }: BackupCheckpoint): Promise<UnixSecondRange[]> {
  const seconds = new Set<number>();
  let text = '';
  for await (const chunk of createReadStream(log, 'latin1')) {
    text = text.slice(-LONGEST_STAMP_BYTES) + chunk;
    for (const [, second] of text.matchAll(STAMP)) seconds.add(Number(second));
  }
  const stamps = [...seconds].filter((one) => firstStamp <= one && one <= lastStamp).sort((a, b) => a - b);
  return stamps
    .slice(1)
    .map((next, i) => ({ from: stamps[i], to: next - 1 }))
    .filter(({ from, to }) => to - from >= BACKUP_CLOCK_JUMP_SECONDS);
}

/** Syncs the log, and returns the end of its last whole command or transaction after `start`. */
async function endOfWholeCommands(log: string, start: number): Promise<number> {
  const file = await open(log, 'r');
  // A read-only file system may refuse the sync, and needs none.
  await file.datasync().catch(() => {});
  let end = start;
  try {
    for await (const items of readAof(file.createReadStream({ start })))
      for (const item of items) if (item.kind === 'command') end = start + item.end;
  } catch (error) {
    if (!(error instanceof ReadError)) throw error;
  }
  return end;
}

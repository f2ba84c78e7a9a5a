import { existsSync } from 'node:fs';
import { mkdir, rm, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { loadRocksdb } from './rocksdb-binding.js';

const LOCK = 'LOCK';
/** RocksDB's words when another process has it. */
const HELD = /While lock file/;

/**
 * Whether a process has this database open, be it in another container, where process numbers are others. Only the kernel's lock of RocksDB tells,
 * and to take it RocksDB has to open something: here a folder without a database, whose lock file is that of the other. Not for a database that this
 * very process has open: it would lose its lock (fcntl(2)).
 */
export async function isOpenElsewhere(databasePath: string): Promise<boolean> {
  const lock = resolve(databasePath, LOCK);
  if (!existsSync(lock)) return false;
  const probe = `${databasePath}.probe`;
  await rm(probe, { recursive: true, force: true });
  await mkdir(probe);
  try {
    await symlink(lock, join(probe, LOCK));
    const { rocks } = loadRocksdb();
    const error = await new Promise<Error | null>((done) => {
      rocks.db_open(rocks.db_init(), probe, { createIfMissing: false }, done);
    });
    return HELD.test(error?.message ?? '');
  } finally {
    await rm(probe, { recursive: true, force: true });
  }
}

import { type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { syncFolder } from '../engine/sync-folder.js';

/** Names its machine, its process, and that process's start: in a container every process may be number 1. */
const DRAFT = /^\.ringkv-(\w+)-(\d+)-(\w+)-\d+\.tmp$/;
const MACHINE = crc32(hostname()).toString(16);
const START = Math.round(performance.timeOrigin * 1000).toString(36);
/** Another machine's draft is abandoned when nothing was written to it for so long, ms. */
const ABANDONED_MS = 3_600_000;
/** One sync of gigabytes would hold up the commit log on the same disk. */
const SYNC_EVERY_BYTES = 16 << 20;

let drafts = 0;

/** A file that only its owner can read, and that takes the place of the one before it only when it is whole and synced. */
export class WholeFile {
  private unsynced = 0;

  private constructor(
    private readonly path: string,
    private readonly draft: string,
    private readonly file: FileHandle,
  ) {}

  /** Deletes the drafts that killed processes have left in the same folder. */
  static async begin(path: string): Promise<WholeFile> {
    const folder = dirname(path);
    // A folder may take files without showing them.
    for (const name of await readdir(folder).catch(() => []))
      await removeIfAbandoned(folder, name).catch(() => {});
    const draft = join(folder, `.ringkv-${MACHINE}-${process.pid}-${START}-${drafts++}.tmp`);
    return new WholeFile(path, draft, await open(draft, 'wx', 0o600));
  }

  async write(bytes: Buffer): Promise<void> {
    await this.file.writeFile(bytes);
    this.unsynced += bytes.length;
    if (this.unsynced < SYNC_EVERY_BYTES) return;
    this.unsynced = 0;
    await this.file.datasync();
  }

  async commit(): Promise<void> {
    await this.file.sync();
    await this.file.close();
    await rename(this.draft, this.path);
    await syncFolder(dirname(this.path)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EACCES') throw error;
    });
  }

  /** After `commit` it does nothing. It never rejects: a later `begin` deletes what it could not. */
  async discard(): Promise<void> {
    await Promise.allSettled([rm(this.draft, { force: true }), this.file.close()]);
  }
}

async function removeIfAbandoned(folder: string, name: string): Promise<void> {
  const [, machine, pid, start] = DRAFT.exec(name) ?? [];
  if (machine === undefined || start === START) return;
  const path = join(folder, name);
  const hasEnded = machine === MACHINE && (Number(pid) === process.pid || !isRunning(Number(pid)));
  if (hasEnded || Date.now() - (await stat(path)).mtimeMs > ABANDONED_MS) await rm(path);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

import {
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  ftruncateSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * The folder may not be written; or the file is mounted by itself, as containers have it, and no other can
 * take its place.
 */
const NOT_BESIDE = new Set(['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV']);

/**
 * Gives a config file a new text. `check` is called with the path of a draft before: if it throws, the file
 * stays as it is. Atomic where the folder may be written; who may read the file, may read the new one.
 */
export function replaceFile(path: string, text: string | Buffer, check: (path: string) => void): void {
  try {
    renameFresh(path, text, check);
  } catch (error) {
    if (!NOT_BESIDE.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
    const folder = mkdtempSync(join(tmpdir(), 'ringkv-config-'));
    try {
      const draft = join(folder, 'draft');
      writeFileSync(draft, text, { mode: 0o600 });
      check(draft);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
    overwrite(path, text);
  }
}

function renameFresh(path: string, text: string | Buffer, check: (path: string) => void): void {
  const { mode, uid, gid } = statSync(path);
  const fresh = `${path}.new`;
  rmSync(fresh, { force: true });
  try {
    writeFileSync(fresh, text, { mode: 0o600, flush: true });
    check(fresh);
    // Only root may give a file away.
    if (process.getuid?.() === 0) chownSync(fresh, uid, gid);
    chmodSync(fresh, mode & 0o777);
    renameSync(fresh, path);
  } catch (error) {
    rmSync(fresh, { force: true });
    throw error;
  }
}

/**
 * As Redis did up to version 6: in one write, so that the file is whole at any moment. What may be left of a
 * longer text is a comment until it is cut off.
 */
function overwrite(path: string, text: string | Buffer): void {
  const old = readFileSync(path);
  const bytes = Buffer.from(text);
  const padding = Buffer.alloc(Math.max(0, old.length - bytes.length), '#');
  const file = openSync(path, 'r+');
  try {
    const whole = Buffer.concat([bytes, padding]);
    if (writeSync(file, whole, 0, whole.length, 0) < whole.length) {
      writeSync(file, old, 0, old.length, 0);
      ftruncateSync(file, old.length);
      throw new Error('the disk is full');
    }
    ftruncateSync(file, bytes.length);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

import { createReadStream } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { filesOfManifest, MOST_MANIFEST_BYTES } from '../aof/manifest.js';
import { ReadError } from '../file/read-error.js';
import { readRdb } from '../file/read-rdb.js';
import { decodeOwnField } from '../own-fields.js';

/** Redis's settings `dbfilename`, `appenddirname` and `appendfilename`. */
export interface FileNames {
  readonly rdb: string;
  readonly aofFolder: string;
  readonly aof: string;
}

export interface Choice {
  readonly path: string;
  /** undefined: there was no other. */
  readonly why?: string;
}

const USUAL: FileNames = { rdb: 'dump.rdb', aofFolder: 'appendonlydir', aof: 'appendonly.aof' };
const FIRST_FIELDS_BYTES = 1024;
const AOF_PART = /\.\d+\.(base|incr)\.(aof|rdb)$/;
/**
 * Redis writes its RDB file a moment after the last write to its AOF when it stops, and then both hold the
 * same.
 */
const SAME_MOMENT_MS = 2000;
/** A slow save. The time inside an RDB file is that of its beginning. */
const SAVED_BYTES_PER_MS = 10_000;

/** Paths of what Redis would find in its `dir`. The AOF is a manifest, or a single file. */
export async function savedIn(
  folder: string,
  names: FileNames,
): Promise<{ readonly rdb: string | undefined; readonly aof: string | undefined }> {
  const manifest = join(folder, names.aofFolder, `${names.aof}.manifest`);
  const aof = (await ifFile(manifest)) ?? (await ifFile(join(folder, names.aof)));
  return { rdb: await ifFile(join(folder, names.rdb)), aof };
}

/** To be called where no AOF was found: its writes must not be left behind without a word. */
export async function refuseOrphans(aofFolder: string): Promise<void> {
  if ((await namesIn(aofFolder)).some((name) => AOF_PART.test(name)))
    throw new ReadError('foreign', undefined, 'it holds parts of an AOF, but not its manifest', aofFolder);
}

function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw error;
  });
}

async function ifFile(path: string): Promise<string | undefined> {
  try {
    return (await stat(path)).isFile() ? path : undefined;
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

/** Paths in the order of loading. */
export async function filesOf(manifest: string): Promise<string[]> {
  try {
    if ((await stat(manifest)).size > MOST_MANIFEST_BYTES)
      throw new ReadError('foreign', undefined, 'it is too long for the manifest of an AOF');
    const paths = filesOfManifest(await readFile(manifest)).map((name) => join(dirname(manifest), name));
    for (const path of paths)
      if ((await ifFile(path)) === undefined)
        throw new ReadError('foreign', undefined, `it names ${path}, which is missing`);
    return paths;
  } catch (error) {
    throw error instanceof ReadError ? error.in(manifest) : error;
  }
}

/**
 * The file to read in a `dir` or an `appendonlydir` whose settings are unknown, and why if there was a
 * choice. An AOF has the writes since the last save, unless it was switched off: then the RDB file is
 * younger.
 */
export async function chooseIn(folder: string): Promise<Choice> {
  const usual = await savedIn(folder, USUAL);
  const aof =
    usual.aof ??
    (await onlyIn(folder, '.manifest')) ??
    (await onlyIn(join(folder, USUAL.aofFolder), '.manifest')) ??
    (await onlyIn(folder, '.aof'));
  if (aof === undefined) for (const one of [folder, join(folder, USUAL.aofFolder)]) await refuseOrphans(one);
  const rdb = usual.rdb ?? (await onlyIn(folder, '.rdb'));
  if (aof === undefined || rdb === undefined) {
    const path = aof ?? rdb;
    if (path !== undefined) return { path };
    throw new ReadError(
      'foreign',
      undefined,
      'it holds no RDB file and no AOF, or several: give the path of the file to load instead of the folder',
      folder,
    );
  }
  return younger(
    rdb,
    aof,
    'Give the path of one of them instead of the folder: the AOF if Redis ran with appendonly yes, else the RDB file',
  );
}

/** Of an RDB file and an AOF. Rejects, with `wayOut`, if that cannot be told. */
export async function younger(rdb: string, aof: string, wayOut: string): Promise<Choice> {
  const parts = aof.endsWith('.manifest') ? await filesOf(aof) : [aof];
  const saved = await savedAt(rdb);
  // A copy can only make an AOF look younger than it is.
  if (saved > (await stat(parts.at(-1)!)).mtimeMs + SAME_MOMENT_MS)
    return { path: rdb, why: `it was saved after the last write to ${aof}` };
  const isRewrittenSince = (await timeInside(parts[0])) >= saved - SAME_MOMENT_MS;
  if (isRewrittenSince || (await haveOwnTimes(rdb, aof, saved)))
    return { path: aof, why: `${rdb} is not newer` };
  const reason = `copying may have changed the times of its files, so either ${aof} or ${rdb} may be stale. ${wayOut}`;
  throw new ReadError('foreign', undefined, reason, dirname(rdb));
}

/** False: the files may have been copied since the RDB file was `saved`, and have the time of that. */
async function haveOwnTimes(rdb: string, aof: string, saved: number): Promise<boolean> {
  // Only a rewrite changes it.
  if (aof.endsWith('.manifest')) return (await stat(aof)).mtimeMs < saved;
  const { mtimeMs, size } = await stat(rdb);
  return mtimeMs <= saved + SAME_MOMENT_MS + size / SAVED_BYTES_PER_MS;
}

/**
 * The path of the one file with this ending. Parts of an AOF, and the files that Redis is still writing, do
 * not count.
 */
async function onlyIn(folder: string, ending: string): Promise<string | undefined> {
  const isWhole = (name: string): boolean => !AOF_PART.test(name) && !name.startsWith('temp-');
  const found = (await namesIn(folder)).filter((name) => name.endsWith(ending) && isWhole(name));
  return found.length === 1 ? ifFile(join(folder, found[0])) : undefined;
}

/**
 * Unix ms. A copy of the file has a later time on the disk, so the time inside it counts, where it has one.
 */
async function savedAt(rdb: string): Promise<number> {
  return (await timeInside(rdb)) || (await stat(rdb)).mtimeMs;
}

/** Unix ms, in whole seconds; 0: the file does not begin as an RDB file with a time. */
async function timeInside(path: string): Promise<number> {
  return 1000 * (Number((await firstFields(path)).get('ctime')) || 0);
}

/** Whether RingKV has written this file. */
export async function isOwnBackup(path: string): Promise<boolean> {
  return [...(await firstFields(path))].some((field) => typeof decodeOwnField(...field) === 'object');
}

/** The AUX fields that an RDB file begins with; none of any other file. */
async function firstFields(path: string): Promise<ReadonlyMap<string, string>> {
  const fields = new Map<string, string>();
  const file = createReadStream(path, { end: FIRST_FIELDS_BYTES });
  try {
    for await (const batch of readRdb(file))
      for (const item of batch) if (item.kind === 'aux') fields.set(item.name, item.value);
  } catch (error) {
    if (!(error instanceof ReadError)) throw error;
  } finally {
    file.destroy();
  }
  return fields;
}

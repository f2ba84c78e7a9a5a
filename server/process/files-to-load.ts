import { existsSync, statSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import type { Settings, SettingValues } from '../settings/config/index.js';
import { type Choice, isOwnBackup, refuseOrphans, savedIn, younger } from '../transfer/rdb/index.js';

export const loadFolder = ({ loadFrom, dir }: SettingValues): string => loadFrom || dir;

/**
 * Whether an entry of the data folder is a server's config, log or the like, or leads to a file that a
 * setting names.
 */
export function belongsToServer(name: string, { values: { dir }, files }: Settings): boolean {
  if (/\.(conf|acl|log|out|pid|sock|socket)([.~-]|$)|^conf\.d$|^\.(gitkeep|gitignore|DS_Store)$/.test(name))
    return true;
  // Redis takes relative paths from its data folder.
  const paths = files.flatMap((file) => [resolve(file), resolve(dir, file)]);
  return paths.some((path) => relative(dir, path).split(sep)[0] === name);
}

/** The paths in this folder under which Redis, with these settings, keeps its data. */
export function redisFilesIn(folder: string, values: SettingValues): string[] {
  const names = [values.dbfilename, values.appenddirname, values.appendfilename];
  return names.flatMap((name) => (name !== '' && existsSync(join(folder, name)) ? join(folder, name) : []));
}

/**
 * What a new node loads, as Redis does: the AOF with `appendonly yes`, and the RDB file with `no`. Where
 * Redis would start empty beside an RDB file, that is loaded. A string says why nothing is.
 */
export async function fileToLoad({ values, appendOnly }: Settings): Promise<Choice | string> {
  const folder = loadFolder(values);
  const names = { rdb: values.dbfilename, aofFolder: values.appenddirname, aof: values.appendfilename };
  const { rdb, aof } = await savedIn(folder, names);
  if (aof === undefined) {
    if (appendOnly !== false) await refuseOrphans(join(folder, names.aofFolder));
    return rdb === undefined ? `${folder} holds no ${names.rdb} and no AOF` : { path: rdb };
  }
  if (appendOnly === false)
    return rdb === undefined
      ? `appendonly is no, so ${aof} is not loaded; to load it, run ringkv import on it (a restart with appendonly yes will not load it)`
      : { path: rdb, why: 'appendonly is no' };
  if (rdb === undefined) return { path: aof };
  // RingKV writes no AOF: beside its backup lies the one from which it was once filled.
  return appendOnly && !(await isOwnBackup(rdb))
    ? { path: aof, why: 'appendonly is yes' }
    : younger(
        rdb,
        aof,
        appendOnly
          ? 'Move the stale one out of the folder'
          : 'Set appendonly to yes to load the AOF, or to no to load the RDB file',
      );
}

/** Changes whenever `dbfilename` in the data folder is written or replaced; undefined: there is none. */
export function dumpStamp({ dir, dbfilename }: SettingValues): string | undefined {
  const path = join(dir, dbfilename);
  const file = existsSync(path) ? statSync(path) : undefined;
  return file?.isFile() ? `${file.size} ${file.mtimeMs}` : undefined;
}

/**
 * For a used folder: what somebody should know who has put files there. `knownDump`: see `DataFolder`.
 * `wasLoaded`: the cluster began with files of a Redis, which stay where they were.
 */
export async function unloadedNote(
  values: SettingValues,
  knownDump: string | undefined,
  wasLoaded: boolean,
): Promise<string | undefined> {
  const dump = join(values.dir, values.dbfilename);
  const paths = wasLoaded
    ? []
    : redisFilesIn(loadFolder(values), values).filter((one) => resolve(one) !== resolve(dump));
  const stamp = dumpStamp(values);
  const [path] = stamp === undefined || stamp === knownDump ? paths : [dump];
  if (path === undefined) return undefined;
  const isBackup = await isOwnBackup(path).catch(() => false);
  // RingKV 0.11 has not noted the file that it loaded.
  if (wasLoaded && knownDump === undefined && !isBackup) return undefined;
  const wayIn = isBackup
    ? 'use ringkv restore to load it'
    : 'if you need its data, load it with ringkv import';
  return `${path} is not loaded, since this node has run before and keeps its own data; ${wayIn}`;
}

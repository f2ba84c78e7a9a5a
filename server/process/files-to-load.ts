import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Settings, SettingValues } from '../config/index.js';
import { type Choice, isOwnBackup, refuseOrphans, savedIn, younger } from '../rdb/index.js';

export const loadFolder = ({ loadFrom, dir }: SettingValues): string => loadFrom || dir;

/** The paths in this folder under which Redis, with these settings, keeps its data. */
export function redisFilesIn(folder: string, values: SettingValues): string[] {
  const names = [values.dbfilename, values.appenddirname, values.appendfilename];
  return names.flatMap((name) => (name !== '' && existsSync(join(folder, name)) ? join(folder, name) : []));
}

/**
 * What a new node loads, as Redis does: the AOF with `appendonly yes`, and the RDB file with `no`. Where Redis would start empty beside an RDB
 * file, that is loaded. A string says why nothing is.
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
      ? `appendonly is no, so ${aof} is not loaded`
      : { path: rdb, why: 'appendonly is no' };
  if (rdb === undefined) return { path: aof };
  // RingKV writes no AOF: beside its backup lies the one from which it was once filled.
  return appendOnly && !(await isOwnBackup(rdb))
    ? { path: aof, why: 'appendonly is yes' }
    : younger(rdb, aof);
}

/** For a used folder of a cluster that has never loaded any: what somebody should know who has put files of a Redis there. */
export async function unloadedNote(values: SettingValues): Promise<string | undefined> {
  for (const path of redisFilesIn(loadFolder(values), values))
    if (!(await isOwnBackup(path).catch(() => false)))
      return `${path} is not loaded, since this node has run before; ringkv import can add it`;
  return undefined;
}

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

/** Where Redis and Valkey keep their data, unless they are told otherwise. */
const NAMES = ['dump.rdb', 'appendonlydir', 'appendonly.aof'];

/** What somebody should know who starts a new node in this folder, and expects the data of a Redis; undefined: none is there. */
export function redisFilesNote(folder: string): string | undefined {
  const found = NAMES.map((name) => resolve(folder, name)).find(existsSync);
  if (found === undefined) return undefined;
  return `${found} lies outside the data folder and is not loaded. To move that data in: ringkv import ${folder}`;
}

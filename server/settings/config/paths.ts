// Redis changes into `dir`, so its relative paths start there. RingKV 0.18.0 started them in the working
// directory, and a path that leads somewhere from there keeps that meaning.

import { existsSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';

/** The longest path of a Unix socket on all systems. A longer one would be cut off. */
export const MOST_SOCKET_BYTES = 103;

export interface Located {
  /** The path to open. */
  readonly path: string;
  /** A warning, if Redis would use another file. */
  readonly note?: string;
}

/** Finds the meaning of a path in a setting. `dir` is undefined if no data folder was given. */
export type Locate = (path: string, dir: string | undefined) => Located;

/** Returns the path as Redis understands it. */
export function inDir(path: string, dir: string | undefined): string {
  return dir === undefined || path === '' || isAbsolute(path) ? path : join(dir, path);
}

/** Locates a file or folder that the node reads. */
export const locateFile: Locate = (path, dir) => {
  const other = inDir(path, dir);
  if (other === path || !existsSync(path)) return { path: other };
  if (!existsSync(other) || realpathSync(other) === realpathSync(path)) return { path };
  return {
    path,
    note: `${path} is taken from the working directory, but Redis would take ${other}: give an absolute path`,
  };
};

/** The same without a warning, for the settings that Redis lacks. */
export const locateOwnFile: Locate = (path, dir) => ({ path: locateFile(path, dir).path });

/** Locates a Unix socket. It stays in the working directory only if it cannot be made in `dir`. */
export const locateSocket: Locate = (path, dir) => {
  const other = inDir(path, dir);
  // The node creates `dir`, but no folder inside it.
  if (other === path || (dirname(path) !== '.' && !existsSync(dirname(other)))) return { path };
  if (Buffer.byteLength(other) <= MOST_SOCKET_BYTES) {
    if (resolve(other) === resolve(path)) return { path: other };
    const note = `the socket ${path} is made in dir, as ${other}: give an absolute path if clients look for it elsewhere`;
    return { path: other, note };
  }
  return {
    path,
    note: `the socket ${path} is made in the working directory, because ${other} is longer than ${MOST_SOCKET_BYTES} bytes: give a shorter absolute path`,
  };
};

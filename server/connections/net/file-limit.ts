import { readFileSync } from 'node:fs';

/**
 * File descriptors reserved for the database and for connections to other nodes. If the limit on open files
 * is less than twice this number, half of the limit is reserved instead.
 */
const KEPT_FREE = 512;

/**
 * The process's limit on open files, read once at start. It is infinite where it cannot be read, as outside
 * Linux.
 */
const OPEN_FILES = openFileLimit();

/** Returns `wanted`, reduced to the number of clients that the limit on open files allows. */
export function clientsThatFit(wanted: number): number {
  return Math.min(wanted, Math.max(OPEN_FILES - KEPT_FREE, Math.floor(OPEN_FILES / 2)));
}

function openFileLimit(): number {
  try {
    const found = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'));
    return found === null ? Number.POSITIVE_INFINITY : Number(found[1]);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

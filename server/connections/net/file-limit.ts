import { readFileSync } from 'node:fs';

/** Files that the database and the links to other nodes may need beside the clients. */
const KEPT_FREE = 512;

/** What this process may open; no limit where it cannot be told (no Linux). It is the same as long as it runs. */
const OPEN_FILES = openFileLimit();

/** How many of so many clients this process may open files for. */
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

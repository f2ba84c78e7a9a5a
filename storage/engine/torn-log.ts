import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';

/** RocksDB's write-ahead logs. */
const LOG = /^\d+\.log$/;

/**
 * To be called when a write has failed, before the next one. What is returned cuts RocksDB's logs back to where they end now, once it is closed.
 *
 * RocksDB keeps a write that it had room for only in part, and appends all of it again when it is next written to or closed. Its log would then
 * read as one that is damaged in the middle; cut back it has a torn end, and all that was acknowledged.
 */
export function markLogEnds(folder: string): () => void {
  const ends = logSizes(folder);
  return () => {
    for (const [path, size] of logSizes(folder)) {
      const end = ends.get(path) ?? size;
      try {
        if (end < size) truncateSync(path, end);
      } catch {
        // It is taken for damaged then, which errs on the safe side.
      }
    }
  };
}

/** By path; none where the folder cannot be read. */
function logSizes(folder: string): Map<string, number> {
  try {
    const paths = readdirSync(folder).flatMap((name) => (LOG.test(name) ? join(folder, name) : []));
    return new Map(paths.map((path) => [path, statSync(path).size]));
  } catch {
    return new Map();
  }
}

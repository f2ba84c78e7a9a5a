import type { Done } from '../engine/index.js';
import type { RecordEntry } from './record-cache.js';
import type { RecordStore } from './record-store.js';

/**
 * Calls back once the log has the records of all these entries, or with an error by which it lacks one; perhaps before it returns. They may be
 * in several groups, and that a later one was written says nothing of those before it.
 */
export function whenLogged(store: RecordStore, entries: readonly RecordEntry[], run: Done): void {
  let groups: readonly number[] = [];
  for (const { dirtySeq } of entries)
    if (dirtySeq > store.committedSeq && !groups.includes(dirtySeq))
      groups = groups.length === 0 ? [dirtySeq] : [...groups, dirtySeq];
  if (groups.length === 0) return run(null);
  if (groups.length === 1) return store.whenOver(groups[0], run);
  let left = groups.length;
  let failure: Error | null = null;
  for (const seq of groups)
    store.whenOver(seq, (error) => {
      failure ??= error;
      if (--left === 0) run(failure);
    });
}

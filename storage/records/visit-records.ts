import type { DataKey } from './key-layout.js';
import { loadAll } from './load-all.js';
import type { RecordEntry } from './record-cache.js';
import type { RecordStore } from './record-store.js';

/** Records loaded at once: first few, then more each time, but no more than fit the bytes below at the size of those before them. */
const FIRST_LOADS = 4;
const MAX_LOADS = 64;
const BYTES_AT_ONCE = 1 << 20;

/**
 * Shows `visit` the entries of these keys, in their order, each once its record is there or could not be read. How long a record is shows only
 * when it is loaded, and many long ones together do not fit into memory: so only some are loaded at a time, and each is pinned no longer than for
 * its visit, unless that pins it again. `visit` returns false when it has seen enough. `done` is told how many it has seen, perhaps before this
 * returns. `whole`: see `loadAll`.
 */
export function visitRecords(
  store: RecordStore,
  keys: readonly Pick<DataKey, 'db' | 'slot' | 'key'>[],
  visit: (entry: RecordEntry, index: number) => boolean,
  done: (visited: number) => void,
  whole = false,
  mostLoads = MAX_LOADS,
): void {
  let visited = 0;
  let room = FIRST_LOADS;
  const step = (): void => {
    const entries: RecordEntry[] = [];
    const missing: RecordEntry[] = [];
    while (visited + entries.length < keys.length && missing.length < room) {
      const { db, slot, key } = keys[visited + entries.length];
      const entry = store.pin(db, slot, key);
      entries.push(entry);
      if (entry.record === undefined) missing.push(entry);
    }
    const loaded = (): void => {
      const bytes = missing.reduce((sum, entry) => sum + entry.bytes, 1);
      room = Math.max(1, Math.min(mostLoads, 2 * room, Math.floor((BYTES_AT_ONCE * missing.length) / bytes)));
      let enough = false;
      for (const entry of entries) {
        if (!enough) enough = !visit(entry, visited++);
        store.unpin(entry);
      }
      if (enough || visited === keys.length) done(visited);
      else step();
    };
    loadAll(store, missing, loaded, whole);
  };
  step();
}

import { INTERNAL_DB, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { ONLY_GROUP, tagOf } from '../../ring/index.js';
import type { Task } from '../task.js';

/** Puts a key into the slot whose number the only group has. So these keys stay with its register, whatever the mode. */
const TAG = '{06S}';

/** The entry of a key that the register of an unsharded cluster keeps for itself, pinned. */
export function pinInternal(store: RecordStore, name: string): RecordEntry {
  return store.pin(INTERNAL_DB, ONLY_GROUP, TAG + name);
}

/** The entries of the journals that these tasks name, by their names, pinned. `slot`: of its register in a sharded cluster. */
export function pinJournals(
  store: RecordStore,
  tasks: readonly Task[],
  slot?: number,
): Map<number, RecordEntry> {
  const entries = new Map<number, RecordEntry>();
  for (const { operation } of tasks) {
    const name = operation.request.step?.id.journal;
    if (name === undefined || entries.has(name)) continue;
    const key = `journal ${name}`;
    entries.set(
      name,
      slot === undefined ? pinInternal(store, key) : store.pin(INTERNAL_DB, slot, tagOf(slot) + key),
    );
  }
  return entries;
}

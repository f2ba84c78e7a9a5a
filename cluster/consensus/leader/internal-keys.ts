import { INTERNAL_DB, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { ONLY_GROUP, tagOf } from '../../ring/index.js';
import type { Task } from '../task.js';

/** Puts a key into the slot whose number the only group has. So these keys stay with its register, whatever the mode. */
const TAG = '{06S}';

/** The entry of a key that the register of an unsharded cluster keeps for itself, pinned. */
export function pinInternal(store: RecordStore, name: string): RecordEntry {
  return store.pin(INTERNAL_DB, ONLY_GROUP, TAG + name);
}

/** The entries of journals by their names, and those of long answers by their keys. */
export type JournalEntries = Map<number | string, RecordEntry>;

/** The key of a step's long answer. It has the tag of the journal's key, and so lies in the same slot. */
export function answerKey(journal: RecordEntry, step: number): string {
  return `${journal.key} answer ${step}`;
}

/** Pins the journals that these tasks name, and the answers they need. `slot`: of the register in a sharded cluster. */
export function pinJournals(store: RecordStore, tasks: readonly Task[], slot?: number): JournalEntries {
  const entries: JournalEntries = new Map();
  for (const { operation, needsAnswer } of tasks) {
    const id = operation.request.step?.id;
    if (id === undefined) continue;
    let journal = entries.get(id.journal);
    if (journal === undefined) {
      const key = `journal ${id.journal}`;
      journal =
        slot === undefined ? pinInternal(store, key) : store.pin(INTERNAL_DB, slot, tagOf(slot) + key);
      entries.set(id.journal, journal);
    }
    if (!needsAnswer) continue;
    const key = answerKey(journal, id.number);
    if (!entries.has(key)) entries.set(key, store.pin(INTERNAL_DB, journal.slot, key));
  }
  return entries;
}

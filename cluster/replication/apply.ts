import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import type { KeyRecord } from '../../storage/values/index.js';
import { merge, sameRecord } from '../versions/index.js';

/**
 * Merges a record that came from another replica into a pinned entry of ours, whose own record is known (`RecordStore.loadWhole`). True when it
 * changed anything. `encoded`: the record as it came; nearly always it is all new and can be stored so.
 */
export function applyRecord(
  store: RecordStore,
  entry: RecordEntry,
  incoming: KeyRecord,
  encoded?: Buffer,
): boolean {
  const admitted = store.admit(entry.db, incoming);
  if (admitted === null || store.forgotten.coversAll(entry, admitted)) return false;
  const own = entry.record ?? null;
  const merged = own === null ? admitted : merge(own, admitted, store.writers);
  if (own !== null && sameRecord(own, merged)) return false;
  store.put(entry, merged, merged === incoming ? encoded : undefined);
  return true;
}

import type { RecordStore } from '../../storage/records/index.js';
import type { Topology } from '../ring/index.js';
import { stateOf } from '../versions/index.js';
import type { Holds } from './holds.js';
import type { ReachKey } from './operation.js';
import type { SerialOperations } from './serial-operations.js';

/** Creates the coordinator's function that adds one more key to a running operation. */
export function reachKey(
  store: RecordStore,
  topology: () => Topology,
  holds: Holds,
  registers: () => SerialOperations,
): ReachKey {
  return (operation, db, slot, key) => {
    if (operation.request.serial && operation.places[0].entry === undefined)
      return registers().reach(operation, db, slot, key);
    if (!topology().alone || holds.current !== null || store.writeError !== null) return false;
    const entry = store.pin(db, slot, key);
    if (stateOf(entry).gated || entry.unsettled || entry.record === undefined) {
      store.unpin(entry);
      return false;
    }
    operation.addKey(db, slot, key).entry = entry;
    return true;
  };
}

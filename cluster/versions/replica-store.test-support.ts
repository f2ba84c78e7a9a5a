import { StoreBench } from '../../storage/records/record-store.test-support.js';
import { ReplicaEntry } from './replica-entry.js';

/** A store with the entries that a node has. */
export class ReplicaStoreBench extends StoreBench {
  protected override get Entry(): typeof ReplicaEntry {
    return ReplicaEntry;
  }
}

import { FREE_FLAG, RecordEntry } from '../../storage/records/index.js';
import type { KeyRecord } from '../../storage/values/index.js';

const GATED = FREE_FLAG;
const HEARD = FREE_FLAG << 1;
const UNSTABLE = FREE_FLAG << 2;

/** A cache entry with the coordinator's and the register's state of its key. The store knows nothing of that state. */
export class ReplicaEntry extends RecordEntry {
  /** The `membershipVersion` in which this copy was known to be the newest. */
  verifiedEpoch = 0;
  /** The lease of this node under which a majority was asked for the key. */
  lease = 0;
  /** The `WriteGroup` that takes the record to the other replicas with the next group commit. */
  replicate: object | null = null;
  /** Versions that this node has sent to others and could not write: see `Unwritten`. The entry stays pinned meanwhile. */
  unwritten: KeyRecord | null = null;
  /** The proposals for the key that this node holds: see `PendingProposals`. */
  proposals: readonly object[] | null = null;

  /** Operations wait for this copy to be read and verified, and later ones queue behind them. */
  get gated(): boolean {
    return (this.flags & GATED) !== 0;
  }

  set gated(is: boolean) {
    this.flags = is ? this.flags | GATED : this.flags & ~GATED;
  }

  /** Under `lease`, all replicas that could report the key have done so, or this node has written it. */
  get heard(): boolean {
    return (this.flags & HEARD) !== 0;
  }

  set heard(is: boolean) {
    this.flags = is ? this.flags | HEARD : this.flags & ~HEARD;
  }

  /** The record may be shown only after a round has written it once more. */
  get unstable(): boolean {
    return (this.flags & UNSTABLE) !== 0;
  }

  set unstable(is: boolean) {
    this.flags = is ? this.flags | UNSTABLE : this.flags & ~UNSTABLE;
  }

  override get needsBytes(): boolean {
    return this.replicate !== null;
  }

  /** Other replicas may have what this node has dropped, so the key has to be asked for again. */
  override reset(): void {
    this.verifiedEpoch = 0;
    this.lease = 0;
    this.replicate = null;
  }
}

/** All entries of a node's store are of this class (`node/local-store.ts`). */
export function stateOf(entry: RecordEntry): ReplicaEntry {
  return entry as ReplicaEntry;
}

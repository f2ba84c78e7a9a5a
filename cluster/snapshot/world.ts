import type { Recounter, SlotTrees } from '../../storage/indexes/index.js';
import type { Registers } from '../consensus/index.js';
import type { Handoff } from '../healing/index.js';
import type { Coordinator, Replica } from '../replication/index.js';
import type { PeerId, Peers } from '../rpc/index.js';
import type { FlushMarks } from '../versions/index.js';

/** The parts of a node that snapshots depend on. */
export interface SnapshotWorld {
  readonly node: Peers & { readonly coordinator: Coordinator; readonly replica: Replica };
  readonly registers: Registers;
  readonly handoff: Handoff;
  /** `pending` has the live members that still move rows for new slot prefixes. */
  readonly prefixChange: { readonly pending: readonly PeerId[] };
  readonly records: { readonly marks: FlushMarks; readonly trees: SlotTrees; readonly recounter: Recounter };
}

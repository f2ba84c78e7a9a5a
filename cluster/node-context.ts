import type { RecordStore } from '../storage/records/index.js';
import type { Clock, Log, Random } from './environment.js';
import type { Topology } from './ring/index.js';
import type { RequestNumbers, Transport } from './rpc/index.js';

/** What every part of a node works with. */
export interface NodeContext {
  readonly store: RecordStore;
  /** The one of this moment: it is another object after a change of the ring. */
  readonly topology: () => Topology;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly requests: RequestNumbers;
}

import type { NodeContext } from '../node-part.js';
import type { Level } from '../ring/index.js';

export type CoordinatorContext = Pick<
  NodeContext,
  'store' | 'topology' | 'transport' | 'clock' | 'requests' | 'progress'
>;

export interface CoordinatorOptions {
  readonly readQuorum: () => Level;
  readonly writeQuorum: () => Level;
  /** How long a request waits for replicas, ms. */
  readonly requestTimeout: () => number;
  /** Tombstones up to this reading of the hybrid clock may have been forgotten. */
  readonly forgottenUpTo: () => number;
}

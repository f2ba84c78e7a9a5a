import type { Done, StorageEngine } from '../../storage/engine/index.js';
import type { BodyFormat } from '../../storage/records/index.js';
import type { Clock, Log, Random, Vitals } from '../environment.js';
import type { ShownByPolicy } from '../keyspace/index.js';
import type { MemberFacts, Outlived } from '../membership/index.js';
import type { Transport } from '../rpc/index.js';
import type { ClusterSettings } from '../settings.js';
import type { Turn } from '../turn.js';
import type { SavedFacts } from './saved-facts.js';

/**
 * Everything that a node is built from. The server hands in real things (`server/assembly.ts`), the simulator
 * simulated ones.
 */
export interface NodeInputs {
  readonly settings: ClusterSettings;
  readonly engine: StorageEngine;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly turn: Turn;
  readonly vitals: Vitals;
  /** The share of time since the last call, 0 to 1, in which this node or a process that it waits for was busy. */
  readonly busy: () => number;
  /** 32 hex digits. */
  readonly nodeId: string;
  readonly incarnation: number;
  /** Which start of the data folder this is. */
  readonly startNumber: number;
  /** Requests are numbered from here on: see `CoordinatorOptions`. */
  readonly firstRequest: number;
  readonly seeds: readonly string[];
  /** This node's bus address, used if no seed turns out to be this node. */
  readonly busAddress: string;
  /** The operator set `busAddress`, so seeds must name this node by it. */
  readonly isNamed?: boolean;
  readonly clientAddress: () => string;
  /** The other ports that clients may be told of. */
  readonly ports?: () => Pick<MemberFacts, 'tlsPort' | 'sentinel'>;
  readonly saved: SavedFacts;
  /**
   * Peers have seen a later start of this node than its data folder knows. The node must stop, and restart with a
   * still later start number and a higher incarnation.
   */
  readonly outlived: (by: Outlived) => void;
  /**
   * This node was removed from the ring and must stop. `left`: it was up during the removal and has handed over its
   * data.
   */
  readonly removed: (left: boolean) => void;
  /** The member that this node replaces if its folder is empty; '' for none. */
  readonly replaces: string;
  /**
   * The disk has lost versions that this node made. The next start must take a higher incarnation, even after a clean
   * stop.
   */
  readonly lostSome: () => void;
  /** See `GroupCommitOptions`. */
  readonly markPaged?: (format: BodyFormat, done: Done) => void;
  /** See `Greeting.loads`. */
  readonly hasFilesToLoad?: () => boolean;
  readonly shownByPolicy?: ShownByPolicy;
}

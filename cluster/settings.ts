import type { SyncMode } from '../storage/records/index.js';
import type { Level, Sharding } from './ring/index.js';

/** What the operator decided, as far as replicas are concerned. Functions are asked each time: they may change while it runs. */
export interface ClusterSettings {
  readonly replicas: number;
  readonly vnodes: number;
  /** Of a new cluster. */
  readonly sharding: Sharding;
  /** See `setSlotPrefixes`. */
  readonly slotPrefixes: string;
  /** Whether other nodes stand in for dead replicas. */
  readonly sloppy: boolean;
  readonly databases: number;
  readonly rack: string;
  /** Names the rules by which clients see concurrent versions, for others to compare. */
  readonly policies?: string;
  /** Which version of RingKV this is, for others to show. */
  readonly release?: string;
  /** The highest cluster level that this build supports; the simulator plays other builds by it. */
  readonly supportedLevel?: number | undefined;
  /** Share of the vnodes, 1 = normal. */
  readonly weight: number;
  readonly readQuorum: () => Level;
  readonly writeQuorum: () => Level;
  /** ms */
  readonly requestTimeout: () => number;
  /** ms */
  readonly maxClockDrift: () => number;
  /** How often a connected peer is heard that has nothing to say, ms. */
  readonly heartbeatInterval: number;
  /** A task or a disk write that takes longer counts as hung, ms. */
  readonly hangTimeout: number;
  readonly phiThreshold: () => number;
  /** From one round of gossip to the next, ms. */
  readonly gossipInterval: () => number;
  /** bytes */
  readonly cacheSize: () => number;
  /** bytes */
  readonly rowCacheSize: () => number;
  readonly appendfsync: () => SyncMode;
  /** Writes that wait for the disk before clients are held up, bytes. */
  readonly maxPendingWriteBytes: () => number;
  /** bytes */
  readonly turnWriteBytes: () => number;
  /** ms; see `healing/grace.ts`. */
  readonly gcGrace: () => number | 'auto';
  /** New tombstones a second from which they go as soon as may be; the simulator has few. */
  readonly hurryAt?: number;
  /** bytes a second */
  readonly hintThrottle: () => number;
  /** s */
  readonly hintWindow: () => number;
  /** bytes */
  readonly maxHintsBytes: () => number;
  readonly maxSiblings: () => number;
  /** bytes */
  readonly maxQuarantineBytes: () => number;
  /** s; 0: never by itself */
  readonly repairInterval: () => number;
  /** bytes a second */
  readonly repairThrottle: () => number;
  /** bytes a second */
  readonly streamThrottle: () => number;
  /** Requests a second for which a node asks to coordinate more slots; 0: never. */
  readonly handoverMinWrites: () => number;
  /** of 100 */
  readonly streamShare: () => number;
  readonly eviction: EvictionSettings;
}

/** In Redis's order. Their places are their numbers on the wire: frozen. */
export const EVICTION_POLICIES = [
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
  'volatile-lrm',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'allkeys-lrm',
  'noeviction',
] as const;

export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

/** Redis's settings of these names. They may change while the node runs. */
export interface EvictionSettings {
  /** bytes; 0: no bound */
  readonly maxmemory: number;
  readonly maxmemoryPolicy: EvictionPolicy;
  readonly maxmemorySamples: number;
  readonly lfuLogFactor: number;
  /** minutes; 0: never */
  readonly lfuDecayTime: number;
}

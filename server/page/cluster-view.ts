import type { RingMember } from '../../cluster/ring/ring-tokens.js';

/**
 * What `/cluster` answers and the page shows. Times are ms, sizes bytes, unless a name says otherwise.
 * Members go by their `address`.
 */
export interface ClusterView {
  /** Unix ms. */
  readonly time: number;
  /** The node that was asked. */
  readonly asked: string;
  /** The gravest of `advice`. */
  readonly state: Gravity;
  readonly advice: readonly Advice[];
  readonly replicas: number;
  readonly vnodes: number;
  /** The setting: beginnings of keys that share a slot. */
  readonly slotPrefixes: string;
  readonly ring: RingChangeView;
  readonly read: WorkView;
  readonly write: WorkView;
  readonly members: readonly MemberView[];
  /** What members have missed and others keep for them. */
  readonly hints: readonly HintView[];
  readonly repair: RepairView;
  readonly hotKeys: readonly HotKeyView[];
}

export const GRAVITIES = ['ok', 'info', 'warning', 'critical'] as const;
export type Gravity = (typeof GRAVITIES)[number];

/** What somebody should know, and do. */
export interface Advice {
  readonly gravity: Exclude<Gravity, 'ok'>;
  readonly title: string;
  readonly text: string;
  /** To be typed as it is, but for words in capitals. */
  readonly commands: readonly string[];
}

/** Of commands with keys that clients have asked for lately. */
export interface WorkView {
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

export interface RingChangeView {
  readonly epoch: number;
  readonly phase: string;
  /** In words; empty: no change is under way. */
  readonly change: string;
  /** `sharded` or `unsharded`. */
  readonly mode: string;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** null: nobody can say. */
  readonly secondsLeft: number | null;
  readonly waitingFor: readonly string[];
  /** Why no node can join, and what to do; undefined: one can. */
  readonly joinObjection?: string;
  /** Empty if the cluster is sharded, or has no majority. */
  readonly leader?: string;
  /** How many more nodes may fail; negative if too many have. */
  readonly canLose?: number;
  /** Which nodes cannot vote, and what to do; empty if all can. */
  readonly votingTrouble?: string;
  /** The share of slots of which fewer than a majority of the replicas is up. */
  readonly withoutMajority: number;
  /**
   * Whose the slots are, and, while they move, whose they are to be (in the phase `clearing`: whose they
   * were).
   */
  readonly current: readonly RingMember[];
  readonly other: readonly RingMember[] | null;
}

export interface MemberView {
  readonly id: string;
  /** Where clients reach it. */
  readonly address: string;
  /** Its name in the ring. */
  readonly bus: string;
  readonly rack: string;
  readonly weight: number;
  /** `up`, `suspect` or `down`, as the node sees it that was asked. */
  readonly state: string;
  readonly filling: boolean;
  /** It keeps others waiting, who do without it as far as they can. */
  readonly slow: boolean;
  /** What the present change of the ring makes of it; `member`: nothing. */
  readonly role: string;
  /** By how much its clock is off, if it is more than allowed. */
  readonly clockOffBy: number;
  readonly version: string;
  /** Of all copies of slots. */
  readonly share: number;
  /** null: it did not say. */
  readonly keys: number | null;
  readonly diskBytes: number | null;
  /** What only the member itself knows; null: it is down, or older than that. */
  readonly report: MemberReport | null;
}

export interface MemberReport {
  readonly read: WorkView;
  readonly write: WorkView;
  readonly clients: number;
  readonly memoryBytes: number;
  readonly diskSize: number;
  readonly diskFree: number;
  /** Why its disk takes no writes; empty: it does. */
  readonly writeError: string;
  readonly damagedRecords: number;
  /** Of the certificate that runs out first; null: it has none. */
  readonly certificateSeconds: number | null;
}

export interface HintView {
  readonly member: string;
  readonly count: number;
  readonly bytes: number;
  readonly oldest: number;
  readonly delivering: boolean;
}

/** All nodes together. A slot counts once for each pair of nodes that compare it. */
export interface RepairView {
  readonly running: boolean;
  readonly slotsLeft: number;
  readonly slotsTotal: number;
  /** Nodes that could not compare all they have. */
  readonly failing: readonly string[];
}

export interface HotKeyView {
  readonly db: number;
  readonly key: string;
  readonly readsPerSecond: number;
}

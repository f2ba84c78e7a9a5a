/**
 * A member is `up` if this node can send it requests. It is `down` if some node has declared it down after
 * indirect probes, and this node does not hear it either. Otherwise it is `suspect`.
 */
export type MemberLiveness = 'up' | 'suspect' | 'down';

/**
 * The states of a disk that has reached its reserve. `behind`: writes should wait for a compaction. `spent`:
 * only deletes may pass.
 */
export const FULL_DISK_STATES = ['full', 'behind', 'spent'] as const;
export type FullDiskState = (typeof FULL_DISK_STATES)[number];

/** The facts that a member gossips about itself. */
export interface GossipedMemberInfo {
  readonly id: string;
  /** The address at which clients reach the member. */
  readonly address: string;
  /** The member's progress with its part of the current ring change. */
  readonly ring?: MemberRingChangeProgress;
  /** True if the member's disk is new and has yet to receive its data. */
  readonly filling?: boolean;
  /** Set while the member copies the table files of another. */
  readonly copy?: SstFileCopyProgress | undefined;
  /** The member's additional client port for TLS, if it has one. */
  readonly tlsPort?: number | undefined;
  /** The member's port for clients that route by slot, if it has one. */
  readonly clusterClientPort?: number | undefined;
  readonly sentinel?: GossipedSentinelInfo | undefined;
  /** True if the member's disk refuses writes, or did so within the last few seconds. */
  readonly diskFails?: boolean | undefined;
  /** True while the member has no Merkle trees, because it could not read its disk to build them. */
  readonly recountFailed?: boolean | undefined;
  /** Set if the member's disk has reached its reserve (`full-disks.ts`). */
  readonly diskFill?: FullDiskState | undefined;
  /** The member's free disk space, rounded down. Set only if it is too little for the largest write. */
  readonly diskFreeBytes?: number | undefined;
  /** True while the member runs, stores or waits for a large request, which delays its answers. */
  readonly hasLargeWork?: boolean | undefined;
  /** Set while the member runs a long script that has had to start anew (`script-claims.ts`). */
  readonly scriptClaim?: LongScriptPriorityClaim | undefined;
  /**
   * The names of the members that this member finds slow, possibly including itself. The list may be cut
   * short (see `slow-members.ts`).
   */
  readonly slow?: readonly string[];
  /** The names of the members that keep this member waiting, and that it does not find slow yet. */
  readonly stalled?: readonly string[];
  /** The names of the members that are `suspect` to this member. The list may be cut short. */
  readonly suspects?: readonly string[];
  /**
   * Identifies the rules by which the member merges concurrent versions; undefined if it does not report
   * them.
   */
  readonly policies?: string | undefined;
  /** The version of RingKV that the member runs; undefined if it does not report it. */
  readonly release?: string | undefined;
  /**
   * The kinds of cross-slot command that the member knows clients to have used in the unsharded cluster;
   * undefined if there are none.
   */
  readonly crossSlot?: readonly CrossSlotUse[] | undefined;
}

/** A leader's request that the other leaders of a register wait until its long script has ended. */
export interface LongScriptPriorityClaim {
  readonly register: number;
  /** The ballot round in which the script first began. A lower round is an older claim. */
  readonly round: number;
}

/** The facts that a member gossips about its Sentinel port. */
export interface GossipedSentinelInfo {
  readonly port: number;
  /**
   * Since when the member has served without interruption, in Unix ms; 0 while it does not serve. A sharded
   * cluster names the serving member with the earliest time as its primary.
   */
  readonly since: number;
  /** True if the member knows that clients have used some member's Sentinel port. */
  readonly isUsed: boolean;
}

/** A kind of command that a sharded cluster would refuse, because its keys are in different slots. */
export interface CrossSlotUse {
  readonly command: string;
  /** The beginnings of the command's keys, for display to the operator. */
  readonly keys: string;
  /** The `slot-prefixes` pattern that would put these keys into one slot; empty if no pattern would. */
  readonly prefix: string;
}

/** A member's progress with a copy of table files. */
export interface SstFileCopyProgress {
  readonly bytes: number;
  readonly total: number;
  /** An estimate, or -1 if there is none. */
  readonly secondsLeft: number;
}

/** A member's progress with its part of a ring change. */
export interface MemberRingChangeProgress {
  /** Set in `clearing` if the member had no request under way when it learned of this ring. */
  readonly wasIdle?: boolean;
  /** The ring epoch to which this report refers. */
  readonly epoch: number;
  readonly done: boolean;
  /** Number of slots that the member has yet to process, out of `total`. */
  readonly left: number;
  readonly total: number;
  /**
   * Bytes of records that the member has received in this phase of the ring change. In the `clearing` phase,
   * bytes sent count too.
   */
  readonly bytes: number;
}

/** The state of a member as this node sees it. */
export interface MemberView {
  readonly state: MemberLiveness;
  readonly phi: number;
  /** The member's gossip generation; 0 if no gossip about it has arrived yet. */
  readonly generation: number;
  readonly version: number;
  /** The facts that the member gossips; undefined if none have arrived yet. */
  readonly facts: GossipedMemberInfo | undefined;
  /**
   * The offset of the member's clock in ms. For a peer it is 0 unless it exceeds the allowed drift. For this
   * node it is 0 unless most peers disagree with its clock.
   */
  readonly clockOffBy: number;
}

/** The amount of data that a member stores. */
export interface NodeDataSize {
  /** Number of keys of which the member holds a copy, in all databases. */
  readonly keys: number;
  /** Size of the member's database on disk, in bytes. */
  readonly diskBytes: number;
  /** When the member's data folder was made, in Unix ms; undefined if it does not report that. */
  readonly folderCreatedMs?: number | undefined;
}

/**
 * The one gate for features that older builds cannot take, as etcd's cluster version. README.md has the rules.
 *
 * Promise: the level of a cluster only rises, and a node at level L is connected only to nodes whose build supports L. So whatever a level
 * allows may be written and sent as soon as `Topology.clusterLevel` has reached it. The numbers are frozen.
 */
export const ClusterLevel = {
  /** The messages and records of 0.7.1, which tells no level. */
  First: 1,
  /** Versions tell when their value was written and their expiry set (`storage/values/stamps.ts`), and merge by that. Counters hold fractions. */
  Stamps: 2,
  /** A forwarded transaction may be a trial (`server/exec/transactions/cross-slot-exec.ts`). An older coordinator would apply it. */
  Trials: 2,
  /** A ring may be unsharded (`groups.ts`). */
  Groups: 3,
  /** A leader may ask for brief promises, which carry no whole collections (`consensus/register-wire.ts`). */
  BriefPromises: 3,
  /** A forwarded request of several keys may ask for its slot's register (`server/exec/joint.ts`). */
  Joint: 3,
  /** A slot's register takes steps, and keeps their journals (`consensus/leader/slot-step-batch.ts`). */
  SlotSteps: 3,
  /** Users and function libraries travel as shared facts. */
  Facts: 4,
  /** A forwarded script may tell of its caller, and gets a report back (`server/exec/scripts/script-caller.ts`). */
  Callers: 4,
  /** Nodes tell each other their bounds and the uses of keys, and ask coordinators to evict (`cluster/eviction`). */
  Eviction: 4,
  /** A member syncs its log when it is asked to (`server/call/synced-copies.ts`). */
  LogSyncs: 4,
  /** Members share where the first data came from, and whether it is still being loaded (`server/call/origin.ts`). */
  Origin: 5,
  /** Members note the marks of each other's folders, so tombstones may go soon (`membership/folder-marks.ts`). */
  FolderMarks: 4,
  /** Members keep views of their rows for a node that takes a snapshot (`cluster/snapshot`). */
  Snapshots: 5,
  /** A ring may name its number of replicas (`ring-state.ts`). An older build would place slots by its setting. */
  Replicas: 5,
  /** Nodes know of a followed import, and a forwarded request may be its importer's (`server/call/followed-import.ts`). */
  FollowedImport: 5,
  /** Collections may have any size (`server/call/collection-bounds.ts`). An older build loads each one whole. */
  AnySize: 6,
  /** Of slow members, those that name themselves coordinate last (`membership/slow-members.ts`). An older build would choose another coordinator. */
  UnableLast: 7,
  /** A replica whose disk is behind asks for a group of writes to be sent later (`replication/disk-backlog.ts`). */
  DeferredWrites: 8,
  /** The leader of an unsharded cluster is chosen by a line of succession (`line.ts`), not by the ring. */
  Line: 8,
  /** Busy members send pulses and report their progress, so requests wait for them (`cluster/rpc/progress.ts`). */
  Progress: 8,
  /** Only memory bounds the keys of a step and the elements that it stores (`server/exec/step-memory.ts`). */
  LargeSteps: 8,
  /** A journal may refer to an answer in another key (`consensus/journal.ts`). An older leader would not follow it. */
  LongAnswers: 8,
  /** A leader may have a replica catch up on a key, and tell it of its own vote (`consensus/leader/lagging-keys.ts`). */
  UrgentCopies: 8,
  /** Members share the value that `CONFIG SET` gave `notify-keyspace-events` (`server/call/shared-events.ts`). */
  SharedEvents: 9,
} as const;

/** Whether new versions get stamps. A node that is alone has no siblings to merge, and saves the bytes. */
export function writesStamps(topology: { readonly clusterLevel: number; readonly alone: boolean }): boolean {
  return topology.clusterLevel >= ClusterLevel.Stamps && !topology.alone;
}

/** The highest level that this build supports. */
export const NEWEST_CLUSTER_LEVEL: number = Math.max(...Object.values(ClusterLevel));

/** What a node tells of levels. */
export interface ClusterLevels {
  /** The level of its cluster, as far as it knows. */
  readonly current: number;
  /** The highest level that its build supports. */
  readonly supported: number;
}

/** Of a node that tells none. */
export const FIRST_LEVELS: ClusterLevels = { current: ClusterLevel.First, supported: ClusterLevel.First };

export function areClusterLevels(value: unknown): value is ClusterLevels {
  const { current, supported } = (value ?? {}) as Partial<ClusterLevels>;
  return Number.isSafeInteger(current) && Number.isSafeInteger(supported) && current! <= supported!;
}

/** Why the node `name`, whose build supports no more than `supported`, cannot belong to a cluster at `level`; null: it can. */
export function clusterLevelObjection(level: number, name: string, supported: number): string | null {
  if (supported >= level) return null;
  return `the cluster is at level ${level}, and ${name} runs a version of RingKV that supports level ${supported} at most: upgrade it`;
}

/**
 * The one gate for features that older builds cannot take, as etcd's cluster version. README.md has the rules.
 *
 * Promise: the level of a cluster only rises, and a node at level L is connected only to nodes whose build supports L. So whatever a level
 * allows may be written and sent as soon as `Topology.clusterLevel` has reached it. The numbers are frozen.
 */
export const ClusterLevel = {
  /** A replica whose disk is behind asks for a group of writes to be sent later (`replication/disk-backlog.ts`). */
  DeferredWrites: 8,
  /** The leader of an unsharded cluster is chosen by a line of succession (`line.ts`), not by the ring. */
  Line: 8,
  /** Busy members send pulses and report their progress, so requests wait for them (`cluster/rpc/progress.ts`). */
  Progress: 8,
  /** Only memory bounds the keys of a step and the elements that it stores (`server/execution/exec/step-memory.ts`). */
  LargeSteps: 8,
  /** A journal may refer to an answer in another key (`consensus/journal.ts`). An older leader would not follow it. */
  LongAnswers: 8,
  /** A leader may have a replica catch up on a key, and tell it of its own vote (`consensus/leader/lagging-keys.ts`). */
  UrgentCopies: 8,
  /** Members share the value that `CONFIG SET` gave `notify-keyspace-events` (`server/execution/call/shared-events.ts`). */
  SharedEvents: 9,
  /** Long strings travel in chunks, and a proposal may move a value to another key (`consensus/leader/moves.ts`). */
  Chunks: 10,
} as const;

/** Whether new versions get stamps. A node that is alone has no siblings to merge, and saves the bytes. */
export function writesStamps(topology: { readonly alone: boolean }): boolean {
  return !topology.alone;
}

/** The level of 0.14.0. This build never works below it, and refuses peers that do not support it. */
export const OLDEST_CLUSTER_LEVEL = 7;

/** The level of a greeting or a saved ring that names none. Builds of this level cannot read stamps. */
export const UNNAMED_CLUSTER_LEVEL = 1;

/** The highest level that this build supports. */
export const NEWEST_CLUSTER_LEVEL: number = Math.max(...Object.values(ClusterLevel));

/** What a node tells of levels. */
export interface ClusterLevels {
  /** The level of its cluster, as far as it knows. A node of 0.14.0 starts at 1, and adopts the level of the first member that it meets. */
  readonly current: number;
  /** The highest level that its build supports. */
  readonly supported: number;
}

export function areClusterLevels(value: unknown): value is ClusterLevels {
  const { current, supported } = (value ?? {}) as Partial<ClusterLevels>;
  return Number.isSafeInteger(current) && Number.isSafeInteger(supported) && current! <= supported!;
}

/** For the operator of a cluster whose nodes are too old for this build. */
const UPGRADE_ADVICE =
  'upgrade all nodes to 0.14.0 first, or stop all nodes and start them with the new version';

/** Why the node `name`, whose build supports no more than `supported`, cannot belong to a cluster at `level`; null: it can. */
export function clusterLevelObjection(level: number, name: string, supported: number): string | null {
  if (supported >= level) return null;
  if (supported < OLDEST_CLUSTER_LEVEL)
    return `${name} runs a version of RingKV before 0.14.0: ${UPGRADE_ADVICE}`;
  return `the cluster is at level ${level}, and ${name} runs a version of RingKV that supports level ${supported} at most: upgrade it`;
}

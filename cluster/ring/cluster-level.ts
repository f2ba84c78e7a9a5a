/**
 * For each feature that older builds do not understand, the lowest cluster level at which it may be used. The
 * level works like etcd's cluster version, and README.md has the rules.
 *
 * Promise: a cluster's level only rises, and a node at level L is connected only to nodes whose build
 * supports L. So a feature may be used on the disk and on the wire as soon as `Topology.clusterLevel` has
 * reached its level. The numbers must not change.
 */
export const ClusterLevel = {
  /** If all founders support this level, and outnumber the replicas, they get shards without asking. */
  FoundsShards: 27,
  /** From this level, a forwarded request may say how long it has waited on the node of its client. */
  WaitedTime: 27,
  /** From this level, walks of the keyspace go to the leaders (`keyspace/leader-walks.ts`). */
  LeaderWalks: 27,
  /** From this level, a replica may answer a forwarded read with `ASK_LEADER_REPLY` (`expired-read.ts`). */
  LeadersExpiry: 27,
  /**
   * From this level, the state of a watched key that is missing names its absence (`watched-absences.ts`).
   */
  WatchedAbsences: 27,
  /** From this level, a step with a read that `savesResult` may write. */
  SavedResults: 27,
  /** From this level, a step may have walks, messages and unstored libraries (`transactions/keyless.ts`). */
  KeylessInSteps: 27,
  /** From this level, a cluster that a switch has left refuses writes (`call/followed-import.ts`). */
  Retirement: 27,
  /** From this level, a forwarded command may have its user's rights (`CommandSpec.checksRights`). */
  ForwardedRights: 27,
  /** From this level, a step may delete the documents of a search index (`transactions/document-step.ts`). */
  DocumentSteps: 27,
  /** From this level, shards run transactions together (`cluster/transactions`). */
  Transactions: 28,
  /** From this level, a cluster with shards may have search indexes (`server/search/shares`). */
  SearchShares: 29,
  /** From this level, the ring may have slot prefixes (`RingState.prefixes`). */
  RingPrefixes: 29,
  /** From this level, a long string may be a rope (`storage/values/long-strings/rope.ts`). */
  Ropes: 30,
  /** From this level, a forwarded request names its client, and counts where it runs. */
  Senders: 30,
  /** From this level, a journal may hold edits of elements. Backups and new replicas read others' rows. */
  JournalEdits: 31,
  /** From this level, a sketch may have more than 500 MB. */
  SketchesOver500Mb: 31,
  /** From this level, a key may hold an array. */
  Arrays: 31,
  /** From this level, the reply to a retried step says whether it covers all attempts (`isReplyFinal`). */
  FinalReplies: 32,
  /** From this level, a part may guard its keys against walks (`WALK_GUARD`). */
  WalkGuards: 33,
} as const;

/** Whether the cluster has several shards, and runs requests across them as transactions. */
export function supportsCrossShardTransactions(topology: {
  readonly alone: boolean;
  readonly shards: number;
  readonly clusterLevel: number;
}): boolean {
  return topology.shards > 1 && !topology.alone && topology.clusterLevel >= ClusterLevel.Transactions;
}

/** Whether the cluster may have search indexes. Dynamo mode has no leader that could answer a search. */
export function supportsSearchIndexes(topology: {
  readonly unsharded: boolean;
  readonly shards: number;
  readonly clusterLevel: number;
}): boolean {
  return topology.unsharded || (topology.shards > 0 && topology.clusterLevel >= ClusterLevel.SearchShares);
}

/**
 * The cluster level of release 0.36.0. This build never works below it, whatever its folder says, and refuses
 * peers that do not support it. So the features up to this level need no test.
 */
export const OLDEST_CLUSTER_LEVEL = 26;

/** The level that is assumed when a peer's greeting or a saved ring names none. */
export const ASSUMED_CLUSTER_LEVEL = 1;

/** The highest level that this build supports. */
export const NEWEST_CLUSTER_LEVEL: number = Math.max(...Object.values(ClusterLevel));

/** The cluster levels that a node reports to its peers. */
export interface ReportedFeatureLevels {
  /**
   * The level of the node's cluster, as far as the node knows. An older release may name one below
   * `OLDEST_CLUSTER_LEVEL`, but adopts a member's level before it sends that member anything else.
   */
  readonly current: number;
  /** The highest level that the node's build supports. */
  readonly supported: number;
}

export function isReportedFeatureLevels(value: unknown): value is ReportedFeatureLevels {
  const { current, supported } = (value ?? {}) as Partial<ReportedFeatureLevels>;
  return Number.isSafeInteger(current) && Number.isSafeInteger(supported) && current! <= supported!;
}

/** For the operator of a cluster whose nodes are too old for this build. */
const UPGRADE_ADVICE =
  'upgrade all nodes to 0.36.0 first, or stop all nodes and start them with the new version';

/**
 * Returns an error text if the node `name`, whose build supports levels up to `supported`, cannot belong to a
 * cluster at `level`. Otherwise returns null.
 */
export function clusterLevelError(level: number, name: string, supported: number): string | null {
  if (supported >= level) return null;
  if (supported < OLDEST_CLUSTER_LEVEL)
    return `${name} runs a version of RingKV before 0.36.0: ${UPGRADE_ADVICE}`;
  return `the cluster is at level ${level}, and ${name} runs a version of RingKV that supports level ${supported} at most: upgrade it`;
}

/** The options given on the command line. The seed decides everything else. */
export interface SwarmOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly minutes: number;
  /** Whether the cluster uses sloppy quorums. If undefined, the seed decides. */
  readonly sloppy?: boolean;
  /** Whether nodes keep a commit log. If undefined, the seed decides. */
  readonly logged?: boolean;
  /**
   * Makes the cluster unsharded, with clients whose steps span slots and databases. If undefined and `mixed`
   * is set, the seed decides.
   */
  readonly unsharded?: boolean | undefined;
  /** Adds clients whose operations must be linearizable. Most such seeds have no plain clients. */
  readonly serial?: boolean;
  /** Makes clients put and delete with the causal context of their last read. */
  readonly contexts?: boolean;
  /** Makes nodes join, leave, be replaced and be removed. */
  readonly elastic?: boolean;
  /**
   * Adds changes of the replica count to the other ring changes. If undefined, the seed decides in runs whose
   * ring changes.
   */
  readonly replicas?: boolean | undefined;
  /** Makes nodes take slots over from their coordinators, and give them back. */
  readonly handovers?: boolean;
  /** Adds producers and blocking consumers of a job queue. */
  readonly waiting?: boolean;
  /**
   * Adds clients that scan the keyspace, and removes faults under which scans may miss keys. See `withWalks`.
   */
  readonly walks?: boolean;
  /** Adds clients that send commands of every family, pipelines and user changes to the real server code. */
  readonly commands?: boolean;
  /**
   * Runs only steps that span slots and databases, while the ring or the sharding changes. See `stepsAlone`.
   */
  readonly steps?: boolean;
  /** Runs only the clients of search. See `searchPlan`. */
  readonly search?: boolean;
  /** Runs only cache clients, which cause eviction. If undefined and `mixed` is set, the seed decides. */
  readonly cache?: boolean | undefined;
  /** Runs only money transfers and snapshots. If undefined and `mixed` is set, the seed decides. */
  readonly backups?: boolean | undefined;
  /** Checks availability; see `servicePlan`. If undefined and `mixed` is set, the seed decides. */
  readonly service?: boolean | undefined;
  /** Runs only clients of collections, with tiny pages. */
  readonly pages?: boolean;
  /** Splits every string into several chunks. If undefined and `mixed` is set, the seed decides. */
  readonly chunks?: boolean | undefined;
  /**
   * Purges tombstones within seconds, and restores old data folders. If undefined and `mixed` is set, the
   * seed decides.
   */
  readonly forgetting?: boolean | undefined;
  /** If true, the seed chooses the kinds of clients and changes that the other options leave open. */
  readonly mixed?: boolean;
}

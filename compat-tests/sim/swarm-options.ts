/** What is asked for on the command line; the seed decides the rest. */
export interface SwarmOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly minutes: number;
  /** Undefined: the seed decides. */
  readonly sloppy?: boolean;
  /** Whether nodes keep a commit log. Undefined: the seed decides. */
  readonly logged?: boolean;
  /**
   * The cluster is unsharded, and clients take steps over slots and databases. Undefined: the seed decides,
   * if it has its own mix.
   */
  readonly unsharded?: boolean | undefined;
  /** Clients whose steps have to be linearizable, more often than not without any others. */
  readonly serial?: boolean;
  /** Clients that put and delete with what they have seen. */
  readonly contexts?: boolean;
  /** Nodes join, leave, are replaced and removed. */
  readonly elastic?: boolean;
  /**
   * The number of replicas changes, among the other changes of the ring. Undefined: the seed decides, if the
   * ring changes.
   */
  readonly replicas?: boolean | undefined;
  /** Nodes take slots over from their coordinators, and give them back. */
  readonly handovers?: boolean;
  /** Clients that wait for jobs. */
  readonly waiting?: boolean;
  /** Clients that walk the whole keyspace, of what is promised to them: see `withWalks`. */
  readonly walks?: boolean;
  /** Clients that send commands of every family, pipelines and changes of users to the server's own code. */
  readonly commands?: boolean;
  /** Nothing but steps over slots and databases, while the ring or the mode changes: see `stepsAlone`. */
  readonly steps?: boolean;
  /** Nothing but clients of a cache that evicts. Undefined: the seed decides, if it has its own mix. */
  readonly cache?: boolean | undefined;
  /** Nothing but a bank and its snapshots. Undefined: the seed decides, if it has its own mix. */
  readonly backups?: boolean | undefined;
  /** Service is judged: see `servicePlan`. Undefined: the seed decides, if it has its own mix. */
  readonly service?: boolean | undefined;
  /** Nothing but clients of paged collections. */
  readonly pages?: boolean;
  /** Every string has several chunks. Otherwise the seed decides, if it has its own mix. */
  readonly chunks?: boolean | undefined;
  /**
   * Tombstones go within seconds, and old folders return. Otherwise the seed decides, if it has its own mix.
   */
  readonly forgetting?: boolean | undefined;
  /** The seed decides which of all these there are. */
  readonly mixed?: boolean;
}

/** What its operator says of a machine when he sets it up. */
export interface Setup {
  readonly seeds: readonly string[];
  /** '': none. */
  readonly rack: string;
  /** The version of RingKV that it tells others; undefined: one that tells none. */
  readonly release?: string;
  /** The highest cluster level that its build supports; undefined: it runs this build. */
  readonly supportedLevel?: number | undefined;
  /** The setting; undefined: that of the founders. */
  readonly replicas?: number | undefined;
  readonly weight: number;
  /** The address of the dead node whose place it takes; '': none. */
  readonly replaces: string;
}

/**
 * A consistency level: how many replicas a request must reach. It is a positive number or one of the
 * constants below, which `replicasNeeded` resolves against the current number of replicas.
 */
export type ConsistencyLevel = number;

/** The request has chosen no level, so it gets the configured one. */
export const DEFAULT_CONSISTENCY: ConsistencyLevel = 0;
export const ONE: ConsistencyLevel = 1;
export const QUORUM: ConsistencyLevel = -1;
export const ALL: ConsistencyLevel = -2;
/**
 * The level of linearizable requests, which go through the slot's register (`consensus/`). It needs a
 * majority of the replicas; fallbacks do not count.
 */
export const SERIAL: ConsistencyLevel = -3;

const NAMES: Readonly<Record<string, ConsistencyLevel>> = {
  DEFAULT: DEFAULT_CONSISTENCY,
  ONE,
  TWO: 2,
  QUORUM,
  ALL,
  SERIAL,
};

/**
 * Parses `ONE`, `TWO`, `QUORUM`, `ALL`, `SERIAL`, `DEFAULT` (in any case) or a number from 1 to
 * 999. Returns undefined for anything else.
 */
export function parseConsistencyLevel(text: string): ConsistencyLevel | undefined {
  const named = NAMES[text.toUpperCase()];
  if (named !== undefined) return named;
  return /^[1-9]\d{0,2}$/.test(text) ? Number(text) : undefined;
}

/** Returns the level's name, in the form that `parseConsistencyLevel` accepts. */
export function consistencyLevelName(level: ConsistencyLevel): string {
  return Object.keys(NAMES).find((name) => NAMES[name] === level) ?? String(level);
}

/**
 * Returns how many of `n` replicas the level needs. The result never exceeds `n`, so a single node can serve
 * every level.
 */
export function replicasNeeded(level: ConsistencyLevel, n: number, byDefault: ConsistencyLevel): number {
  const effective = level === DEFAULT_CONSISTENCY ? byDefault : level;
  if (effective === QUORUM || effective === DEFAULT_CONSISTENCY || effective === SERIAL) return majority(n);
  if (effective === ALL) return n;
  return Math.min(effective, n);
}

export function majority(n: number): number {
  return (n >> 1) + 1;
}

/** The settings `read-quorum` and `write-quorum` of a node. */
export interface QuorumSettings {
  readonly read: ConsistencyLevel;
  readonly write: ConsistencyLevel;
  /** `min-replicas-to-write`, which does not count the first replica. */
  readonly minReplicas?: number | undefined;
}

/**
 * Returns an error text if the quorum settings would stop working when the number of replicas changes from
 * `from` to `to`, or else null. Read and write quorums must overlap afterwards only if they did before.
 */
export function quorumErrorForReplicaChange(
  { read, write, minReplicas = 0 }: QuorumSettings,
  from: number,
  to: number,
): string | null {
  const [r, w] = [read, write].map((level) =>
    level > 0 ? level : consistencyLevelName(level).toLowerCase(),
  );
  if (to < from && read > to) return `read-quorum ${r} is more than replicas ${to}`;
  if (to < from && write > to) return `write-quorum ${w} is more than replicas ${to}`;
  if (to < from && minReplicas >= to)
    return `min-replicas-to-write ${minReplicas} would refuse every write with replicas ${to}`;
  const overlap = (n: number): boolean =>
    replicasNeeded(read, n, QUORUM) + replicasNeeded(write, n, QUORUM) > n;
  if (overlap(to) || !overlap(from)) return null;
  return `read-quorum ${r} and write-quorum ${w} do not overlap among ${to} replicas, so reads could miss acknowledged writes`;
}

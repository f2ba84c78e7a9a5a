/**
 * How many replicas a request must reach. A level is a positive number of replicas or one of the names below; it becomes a
 * number only against the effective N of the moment.
 */
export type Level = number;

export const DEFAULT: Level = 0;
export const ONE: Level = 1;
export const QUORUM: Level = -1;
export const ALL: Level = -2;
/** Linearizable, through the slot's register (`consensus/`): a majority of the replicas, never of fallbacks. */
export const SERIAL: Level = -3;

const NAMES: Readonly<Record<string, Level>> = { DEFAULT, ONE, TWO: 2, QUORUM, ALL, SERIAL };

/** From `ONE`, `TWO`, `QUORUM`, `ALL`, `SERIAL`, `DEFAULT` (any case) or a positive number; undefined when it is none of them. */
export function parseLevel(text: string): Level | undefined {
  const named = NAMES[text.toUpperCase()];
  if (named !== undefined) return named;
  return /^[1-9]\d{0,2}$/.test(text) ? Number(text) : undefined;
}

/** The name `parseLevel` takes. */
export function levelName(level: Level): string {
  return Object.keys(NAMES).find((name) => NAMES[name] === level) ?? String(level);
}

/** Replicas needed out of `n`; never more than there are, so that a node alone is a complete store. */
export function replicasNeeded(level: Level, n: number, byDefault: Level): number {
  const effective = level === DEFAULT ? byDefault : level;
  if (effective === QUORUM || effective === DEFAULT || effective === SERIAL) return majority(n);
  if (effective === ALL) return n;
  return Math.min(effective, n);
}

export function majority(n: number): number {
  return (n >> 1) + 1;
}

/** The settings `read-quorum` and `write-quorum` of a node. */
export interface Quorums {
  readonly read: Level;
  readonly write: Level;
  /** `min-replicas-to-write`, which does not count the first replica. */
  readonly minReplicas?: number | undefined;
}

/** Why quorums that were chosen for `from` replicas do not fit `to`; null: they do. Those that did not overlap before need not afterwards. */
export function quorumObjection(
  { read, write, minReplicas = 0 }: Quorums,
  from: number,
  to: number,
): string | null {
  const [r, w] = [read, write].map((level) => (level > 0 ? level : levelName(level).toLowerCase()));
  if (to < from && read > to) return `read-quorum ${r} is more than replicas ${to}`;
  if (to < from && write > to) return `write-quorum ${w} is more than replicas ${to}`;
  if (to < from && minReplicas >= to)
    return `min-replicas-to-write ${minReplicas} would refuse every write with replicas ${to}`;
  const overlap = (n: number): boolean =>
    replicasNeeded(read, n, QUORUM) + replicasNeeded(write, n, QUORUM) > n;
  if (overlap(to) || !overlap(from)) return null;
  return `read-quorum ${r} and write-quorum ${w} do not overlap among ${to} replicas, so reads could miss acknowledged writes`;
}

/** Recorded answers that RingKV does not give, on purpose. */
export interface KnownDifference {
  readonly file: string;
  readonly lines: readonly number[];
  readonly reason: string;
  /** A node alone answers as Redis does. */
  readonly only?: 'clusters';
}

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    file: 'import-series.jsonl.gz',
    lines: [102],
    reason: 'After a late sample, a `count` rule of Redis also counts the NaNs of that bucket.',
  },
  {
    file: 'series.jsonl.gz',
    lines: [1413, 1418, 1420, 1421],
    reason:
      "`CONFIG SET` changes only the follower that gets it, and a write takes the leader's `ts-*` settings.",
    only: 'clusters',
  },
];

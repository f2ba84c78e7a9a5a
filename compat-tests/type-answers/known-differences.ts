/** Recorded answers that RingKV does not give, on purpose. */
export interface KnownDifference {
  readonly file: string;
  readonly lines: readonly number[];
  readonly reason: string;
}

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    file: 'import-series.jsonl.gz',
    lines: [102],
    reason: 'After a late sample, a `count` rule of Redis also counts the NaNs of that bucket.',
  },
];

import { describe, expect, it } from 'vitest';
import { FAILING_SYNCS, logRuns, NO_SYNCS } from './log-runs.js';

const SEEDS = Array.from({ length: 60 }, (_, i) => i + 1);

function wrong(rots: boolean): string[] {
  return SEEDS.flatMap((seed) => logRuns(seed, rots).map((text) => `seed ${seed}: ${text}`));
}

describe('a log in front of a database', () => {
  it('loses no acknowledged write, however the process ends', () => {
    expect(wrong(false)).toEqual([]);
  });

  it('does not trust a sync that overlapped a failed one (seed 206)', () => {
    expect(logRuns(206)).toEqual([]);
  });

  it('tells of damage in the older file, though the newer one goes on where the database ends (seed 1794)', () => {
    expect(logRuns(1794, true)).toEqual([]);
  });

  it('loses nothing when the power fails soon after a failed sync', () => {
    expect(SEEDS.flatMap((seed) => logRuns(seed, false, FAILING_SYNCS))).toEqual([]);
  });

  it('replays no frame that an earlier start has dropped (seed 181)', () => {
    expect(logRuns(181, false, NO_SYNCS)).toEqual([]);
  });

  it('reports the writes that damage has lost', () => {
    expect(wrong(true)).toEqual([]);
  });
});

import { expect, it } from 'vitest';
import { dueMutants, MOST_OUT_OF_TURN } from '../../suites/due-mutants.js';
import { SHORT_CYCLE } from '../../suites/turns.js';
import { sourceFiles } from '../../tidy/sources.js';
import { MUTANTS } from './all.js';

const NAMES = [...MUTANTS.keys()];
const shares = Array.from({ length: SHORT_CYCLE }, (_, turn) => dueMutants(NAMES, turn, []));

it('without changes, each mutant is hunted once in a cycle of turns', () => {
  expect(shares.flat().sort()).toEqual(NAMES.toSorted());
});

it('a mutant is hunted out of turn if its component has changed', () => {
  const turn = shares.findIndex((share) => !share.includes('lead taken back'));
  expect(dueMutants(NAMES, turn, ['cluster/handover/index.ts'])).toContain('lead taken back');
  expect(dueMutants(NAMES, turn, ['cluster/eviction/index.ts'])).not.toContain('lead taken back');
});

it('the hunt is bounded if everything has changed', () => {
  const all = sourceFiles().map(({ path }) => path);
  expect(dueMutants(NAMES, 0, all)).toHaveLength(shares[0].length + MOST_OUT_OF_TURN);
});

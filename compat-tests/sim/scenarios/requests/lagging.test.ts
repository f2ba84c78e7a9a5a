// @module-tag long
import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';
import { laggingMutants } from '../../mutants/lagging-mutants.js';
import { type LaggingPlan, laggingReplica, readsOfLastWrites, readsOnFullDisks } from './lagging-scenes.js';

it.each<LaggingPlan>([
  { dies: 'follower' },
  { dies: 'leader', byScript: true },
  { dies: 'leader', isHot: true },
])('a key that a replica lacks delays only the connections that use it: %j', (plan) =>
  expect(laggingReplica(2, plan)).toEqual([]),
);

it('reads need no room on the disks of the followers', () => {
  expect(readsOnFullDisks(1, 2)).toEqual([]);
});

it.each([true, false])(
  'the keys that were written last can be read from full disks, sloppy: %s',
  (sloppy) => {
    for (let seed = 1; seed <= 4; seed++) expect(readsOfLastWrites(seed, sloppy)).toEqual([]);
  },
);

it.each(laggingMutants.map(({ name }) => name))('the mutant "%s" is found', (name) => {
  expect(hunt(name, 10)).toMatchObject({ seed: expect.any(Number), without: '' });
});

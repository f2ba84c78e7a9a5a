import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';
import { pageTroubleMutants } from '../../mutants/page-mutants.js';
import { damagedProposal, massExpiry, stuckSweeper } from './page-trouble-scenes.js';

const SHARDED = { sharding: 'dynamo' } as const;

// Each hunt also runs its scene without the mistake, in an unsharded cluster.
it.each(pageTroubleMutants.map(({ name }) => name))('the mutant "%s" is found', (name) => {
  expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
});

it.each([false, true])(
  'a damaged proposal blocks no key of a sharded cluster, with a damaged row: %s',
  (withRow) => {
    expect(damagedProposal(1, withRow, SHARDED)).toEqual([]);
  },
);

it('commands in a sharded cluster wait while many fields are swept', () => {
  expect(massExpiry(1, SHARDED)).toEqual([]);
});

it('a command does not wait for ever for a sweeper that is stuck', () => {
  expect(stuckSweeper(1)).toEqual([]);
});

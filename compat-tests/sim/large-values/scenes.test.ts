import { expect, it } from 'vitest';
import { IS_LONG } from '../../harness/long.js';
import {
  costOfLargeValues,
  largeValues,
  largeValuesAcrossPartition,
  longJournalOnSlowDisk,
  longSetBesideDeath,
} from './scenes.js';

const SEEDS = Array.from({ length: IS_LONG ? 40 : 3 }, (_, i) => i + 1);

it.each([
  ['one node', { nodes: 1 }],
  ['three nodes', { nodes: 3 }],
  ['three sharded nodes', { nodes: 3, sharding: 'dynamo' }],
] as const)(
  'long strings and renamed lists change whole or not at all under faults: %s',
  (_, plan) => {
    for (const seed of SEEDS)
      expect(largeValues(seed, { ...plan, reclaims: seed === 1 }), `seed ${seed}`).toEqual([]);
  },
  600_000,
);

it('renaming or patching a large value sends little', () => {
  expect(costOfLargeValues(1)).toEqual([]);
});

it('an unseen deletion takes nothing of a renamed list, and concurrent patches do not merge', () => {
  expect(largeValuesAcrossPartition(1)).toEqual([]);
});

it('a long SET outlives the coordinator of its pieces', () => {
  for (const seed of SEEDS) expect(longSetBesideDeath(seed), `seed ${seed}`).toEqual([]);
});

it.each([1, 3])('a write waits for the long load of its value, on %i nodes', (nodes) => {
  expect(longJournalOnSlowDisk(1, nodes)).toEqual([]);
});

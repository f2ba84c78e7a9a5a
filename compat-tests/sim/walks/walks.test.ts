import { describe, expect, it } from 'vitest';
import { hunt } from '../mutants/hunt.js';
import { simulate } from '../simulation.js';
import {
  countAfterRepair,
  renamesUnderDisklessKeys,
  tombstoneStaysDamaged,
  walkRepairsTombstone,
  walksBesideFailedCommits,
  writeUnderDisklessScript,
} from './disk-scenes.js';
import { listingPlan } from './listing-plan.js';
import { walkMutants } from './mutants.js';
import { disksFillInTurn, leaderBehind } from './scenes.js';

describe('walks see every acknowledged write', () => {
  it.each([
    ['on one node', { nodes: 1 }],
    ['on three nodes', { nodes: 3 }],
    ['with shards', { nodes: 3, growth: true }],
  ] as const)('%s, under faults', (_, kind) => {
    // The faults of one seed may leave little time for service.
    const runs = [1, 2].map((seed) => simulate(listingPlan({ seed, minutes: 0.1, ...kind })));
    expect(runs.flatMap(({ violations }) => violations)).toEqual([]);
    expect(runs[0].walked + runs[1].walked).toBeGreaterThan(40);
  });

  it.each(['auto', 'consensus'] as const)('while all disks are full, with sharding %s', (sharding) => {
    expect(disksFillInTurn(sharding)(1)).toEqual([]);
  });

  it.each(['auto', 'consensus'] as const)('under a leader that was behind, with sharding %s', (sharding) => {
    expect(leaderBehind(sharding)(1)).toEqual([]);
  });
});

describe('beside a failing disk', () => {
  it.each([
    ['a walk that repairs a tombstone does not list its key', walkRepairsTombstone('auto')],
    ['nor does it with shards', walkRepairsTombstone('consensus')],
    ['the repair of a tombstone leaves the count right', countAfterRepair],
    ['walks fail while nobody can tell whether a damaged key exists', tombstoneStaysDamaged],
    ['the walks of a script agree, although it could hold no key', writeUnderDisklessScript],
    ['KEYS without a leader shows no half step', renamesUnderDisklessKeys],
    ['no walk shows a write whose commit fails', walksBesideFailedCommits],
  ])('%s', (_, scene) => {
    expect(scene(1)).toEqual([]);
  });
});

it.each(walkMutants)('the mistake $name is found, in a run that passes without it', ({ name }) => {
  const { seed, without } = hunt(name, 10);
  expect([seed === undefined, without]).toEqual([false, '']);
});

import { describe, expect, it } from 'vitest';
import { hunt } from '../mutants/hunt.js';
import { planOf } from '../run-seed.js';
import { simulate } from '../simulation.js';
import { prefixMutants } from './mutants.js';
import { checkOfKilledClient, judgedListings, scansThatHoldKeys, walkOnFullDisk } from './scenes.js';

describe('while the slot prefixes change under faults', () => {
  it.each([1, 2])('steps are linearizable, seed %i', (seed) => {
    const plan = planOf({
      seed,
      nodes: 3,
      minutes: 0.1,
      steps: true,
      prefixes: true,
      lines: 0,
      twice: false,
    });
    expect(simulate(plan).violations).toEqual([]);
  });

  it.each([1, 2])('walks see every acknowledged write, seed %i', (seed) => {
    expect(judgedListings(seed)).toEqual([]);
  });
});

it.each([
  ['scripts and transactions scan without waiting', scansThatHoldKeys],
  ['a check ends when its client is killed', checkOfKilledClient],
  ['a scan fails on a node whose disk is full', walkOnFullDisk],
])('while keys move, %s', (_, scene) => expect(scene(1)).toEqual([]));

it.each(prefixMutants)('the mistake $name is found, in a run that passes without it', ({ name }) => {
  const { seed, without } = hunt(name, 10);
  expect([seed === undefined, without]).toEqual([false, '']);
});

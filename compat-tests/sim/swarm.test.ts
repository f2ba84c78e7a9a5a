import { describe, expect, it } from 'vitest';
import { runSeed } from './run-seed.js';

// Some seeds in every test run; `npm run simulate` has as many as one likes.
describe.each([
  { name: "each seed's own mix of all kinds", seeds: 6, options: { minutes: 0.3, mixed: true } },
  { name: 'plain commands', seeds: 8, options: { minutes: 0.5 } },
  { name: 'contexts', seeds: 4, options: { minutes: 0.5, contexts: true } },
  { name: 'steps that have to be linearizable', seeds: 8, options: { minutes: 0.3, serial: true } },
  { name: 'a ring that changes', seeds: 4, options: { minutes: 0.4, elastic: true } },
  { name: 'steps on a ring that changes', seeds: 4, options: { minutes: 0.4, elastic: true, serial: true } },
  { name: 'steps over slots, and long scripts', seeds: 4, options: { nodes: 3, minutes: 0.1, steps: true } },
  { name: 'handovers', seeds: 4, options: { minutes: 0.3, handovers: true, serial: true, waiting: true } },
])('any faults, any settings: $name', ({ seeds, options }) => {
  for (let seed = 1; seed <= seeds; seed++)
    it(`seed ${seed}`, { tags: seed <= 2 ? [] : ['long'] }, async () => {
      expect((await runSeed({ seed, nodes: 5, lines: 0, twice: false, ...options })).violations).toEqual([]);
    });
});

describe.each([
  { name: 'an unsharded cluster', options: { nodes: 3, minutes: 0.1, steps: true } },
  { name: 'shards', options: { growth: true } },
  { name: 'a register for each slot', options: { growth: true, perSlot: true } },
  { name: 'Dynamo mode', options: { minutes: 0.3, unsharded: false } },
] as const)('any faults, and flushes: $name', ({ options }) => {
  for (let seed = 1; seed <= 6; seed++)
    it(`seed ${seed}`, { tags: seed <= 2 ? [] : ['long'] }, () => {
      const usual = { seed, nodes: 5, minutes: 1, lines: 0, twice: false, flushes: true } as const;
      expect(runSeed({ ...usual, ...options }).violations).toEqual([]);
    });
});

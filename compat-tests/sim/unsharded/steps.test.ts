import { describe, expect, it } from 'vitest';
import { type Plan, simulate } from '../simulation.js';
import type { Usage } from './shared-keys.js';

const FAULTS = ['crash', 'partition', 'proposer dies in a round', 'connection breaks in a pipeline'];

function planOf(nodes: number, usages: readonly Usage[], more: Partial<Plan>): Plan {
  const steps = { clients: 4, thinkMs: 100, gapMs: 30, depth: 4, usages };
  return { seed: 1, nodes, seconds: 6, clients: 0, steps, ...more };
}

describe('steps on several keys, in pipelines, are linearizable and keep the order of their connection', () => {
  it('on one node, with any keys', () => {
    const troubles = { faults: ['pause', 'full disk'], everyMs: 2000 };
    const { violations, steps } = simulate(
      planOf(1, ['default'], { troubles, settings: { sharding: 'auto' } }),
    );
    expect(violations).toEqual([]);
    expect(steps).toBeGreaterThan(200);
  });

  it('on a sharded cluster, which takes those of one slot and refuses the others as a whole', () => {
    const troubles = { faults: FAULTS, everyMs: 2000 };
    const { violations, steps, failures } = simulate(planOf(3, ['tagged', 'serial'], { troubles }));
    expect(violations).toEqual([]);
    expect(steps).toBeGreaterThan(100);
    expect([...failures.keys()].join()).toContain('CROSSSLOT');
  });
});

// @module-tag long
import { describe, expect, it } from 'vitest';
import { ALL } from '../../../../cluster/ring/levels.js';
import { andIfLong, IS_LONG } from '../../../harness/long.js';
import { hunt, SHORT_RUN_SECONDS } from '../../mutants/hunt.js';
import { type Plan, simulate } from '../../simulation.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const PLAN = {
  nodes: 4,
  seconds: 60,
  clients: 2,
  walks: { clients: 4, thinkMs: 20, level: ALL },
} as const satisfies Partial<Plan>;

describe('walks of the keyspace', () => {
  it.each(IS_LONG ? [2, 3] : [3])('seed %i: miss nothing while slots move', (seed) => {
    const report = simulate({
      ...PLAN,
      seed,
      troubles: { faults: ['node joins', 'node leaves', 'weight changed'], everyMs: 3000 },
      ringChanges: { leastMembers: 3, racks: 0 },
    });
    expect(report.violations).toEqual([]);
    expect(report.walked).toBeGreaterThan(100);
  });

  it.each(andIfLong([4], [5]))(
    'seed %i: miss nothing that all replicas have confirmed, whoever is down',
    (seed) => {
      const faults = ['crash', 'partition', 'one-way cut', 'pause', 'clean stop'];
      const report = simulate({ ...PLAN, seed, troubles: { faults, everyMs: 10_000 } });
      expect(report.violations).toEqual([]);
      expect(report.walked).toBeGreaterThan(15);
    },
  );

  it('take a few steps where there is little to be found, though each node has only some slots', () => {
    const world = new SimWorld(1, 6, {});
    world.form();
    world.runFor(1000);
    const keys = Array.from({ length: 30 }, (_, i) => `key${i}`);
    for (const key of keys)
      expect(world.ask(world.nodes[0], { kind: 'set', keys: [key], value: 'v' }).failure).toBe(null);
    const { keyspace } = world.nodes[0].instance!.assembly;
    const found: string[] = [];
    let steps = 0;
    let end = false;
    const walk = (cursor: number): void =>
      keyspace.ofReplicas.scan(0, cursor, 10, (failure, next, items) => {
        expect(failure).toBe(null);
        steps++;
        found.push(...items);
        end = next === 0;
        if (!end) walk(next);
      });
    walk(0);
    world.runUntil(() => end, 60_000);
    expect(found.sort()).toEqual(keys.sort());
    expect(steps).toBeLessThan(10);
  });

  describe('of an unsharded cluster', () => {
    function unsharded(): { world: SimWorld; coordinator: SimNode; others: SimNode[] } {
      const world = new SimWorld(1, 3, { sharding: 'no' });
      world.form();
      const [coordinator, ...others] = world.replicasOf('first');
      world.askAnybody({ kind: 'set', keys: ['first'], value: 'v' });
      world.runFor(3000);
      return { world, coordinator, others };
    }

    /** What DBSIZE and SCAN tell. */
    function seen(world: SimWorld, node: SimNode): unknown[] {
      const keyspace = node.instance!.assembly.keyspace.ofLeaders({
        isEnclosed: false,
        isWanted: () => true,
      });
      const told: unknown[] = [];
      keyspace.size(0, (failure, keys) => told.unshift(failure ?? keys));
      keyspace.scan(0, 0, 10, (failure, _, items) => told.push(failure ?? items.toSorted()));
      world.runUntil(() => told.length === 2, 10_000);
      return told;
    }

    it('find an acknowledged write through a node that has yet to get it', () => {
      const { world, coordinator, others } = unsharded();
      world.network.lag(coordinator.address, others[0].address, 200);
      expect(world.ask(coordinator, { kind: 'set', keys: ['second'], value: 'v' }).failure).toBe(null);
      expect(seen(world, others[0])).toEqual([2, ['first', 'second']]);
    });

    it('do without a coordinator that is silent', () => {
      const { world, coordinator, others } = unsharded();
      world.network.cutBoth(coordinator.address, others[0].address);
      expect(seen(world, others[0])).toEqual([1, ['first']]);
    });

    it('do without a coordinator that is back and lacks what it has missed', () => {
      const { world, coordinator, others } = unsharded();
      for (const { address } of others) world.network.cutBoth(coordinator.address, address);
      world.runFor(5000);
      expect(world.ask(others[0], { kind: 'set', keys: ['second'], value: 'v' }).failure).toBe(null);
      world.runFor(100);
      world.healFaults();
      for (let i = 0; i < 300; i++, world.runFor(10))
        expect(seen(world, others[0])).toEqual([2, ['first', 'second']]);
    });
  });

  it('are detected as incomplete if a replica answers before it has its data', () => {
    const { seed, without } = hunt('gaining replicas answer walks', 15, SHORT_RUN_SECONDS);
    expect([seed === undefined, without]).toEqual([false, '']);
  });
});

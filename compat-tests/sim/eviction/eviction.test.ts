import { describe, expect, it } from 'vitest';
import { evictionMutants } from '../mutants/eviction-mutants.js';
import { hunt } from '../mutants/hunt.js';
import { Forgetting } from '../scenarios/healing/forgetting-scenes.js';
import { simulate } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { boundAfterDamage, boundOnOneReplica, readElsewhere } from './eviction-scenes.js';

describe('eviction', () => {
  it.each(evictionMutants.map(({ name }) => name))('the scene passes, and finds "%s"', (name) => {
    expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
  });

  it('keeps the bound of one node in a sharded cluster', () => {
    expect(boundOnOneReplica(1, 'dynamo')).toEqual([]);
  });

  it('counts the reads of other nodes under LFU', () => {
    expect(readElsewhere(1, 'allkeys-lfu')).toEqual([]);
  });

  it.each([
    { seed: 1, unsharded: false, elastic: true },
    { seed: 2, unsharded: true, elastic: true },
  ])('keeps its promises under faults: %o', (options) => {
    const plan = swarmPlan({ ...options, cache: true, nodes: 4, minutes: 0.4 });
    const cache = { ...plan.cache!, policy: 'volatile-lru', boundBytes: 5000, isOnAll: true } as const;
    const { violations, world } = simulate({ ...plan, cache });
    expect(violations).toEqual([]);
    const evicted = world.nodes.map(({ instance }) => instance!.assembly.eviction.evictor.counters.evicted);
    expect(Math.max(...evicted)).toBeGreaterThan(0);
  });

  it('comes back under its bound after the disk has damaged many records', () => {
    expect(boundAfterDamage(1)).toEqual([]);
  });
});

it('a node that returns full, and has yet to get its deletes, costs the others no write', () => {
  const scene = new Forgetting(1, 3);
  const { world } = scene;
  const [first, second, third] = world.nodes;
  for (const node of world.nodes) node.eviction.maxmemory = 100_000;
  const replies = Array.from({ length: 120 }, (_, i) => scene.send(first, `SET k${i} ${'x'.repeat(1000)}`));
  expect(String(replies.at(-1))).toMatch(/OOM/);
  world.runFor(2000);
  third.crash();
  world.runFor(8000);
  for (let i = 0; i < 50; i++) scene.send(first, `DEL k${i}`);
  for (const node of [first, second]) world.network.lag(node.address, third.address, 200);
  third.start();
  for (let i = 0; i < 40; i++) {
    expect(scene.send(first, 'SET x y')).toBe('OK');
    world.runFor(50);
  }
});

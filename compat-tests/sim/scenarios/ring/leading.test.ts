import { describe, expect, it } from 'vitest';
import { SERIAL } from '../../../../cluster/ring/levels.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'lock';

/** The key's replicas in their order, the first of which leads, then the other nodes. */
function formed(seed: number, nodes: number): { world: SimWorld; replicas: SimNode[]; others: SimNode[] } {
  const world = new SimWorld(seed, nodes, { sloppy: true });
  world.form();
  world.runFor(3000);
  const replicas = world.replicasOf(KEY);
  return { world, replicas, others: world.nodes.filter((node) => !replicas.includes(node)) };
}

/** How linearizable writes end that are sent to these nodes in turn. */
function write(world: SimWorld, nodes: readonly SimNode[], times: number): (string | null)[] {
  return Array.from({ length: times }, (_, i) => {
    const step = { do: 'set', value: `${i}` } as const;
    const { failure } = world.ask(nodes[i % nodes.length], {
      kind: 'step',
      keys: [KEY],
      step,
      level: SERIAL,
    });
    world.runFor(50);
    return failure;
  });
}

const served = (times: number): null[] => Array.from({ length: times }, () => null);

describe('a linearizable request goes on to the next replica', () => {
  it.each([1, 2, 3])('seed %i: when the disk of the first is full', (seed) => {
    const { world, replicas } = formed(seed, 3);
    expect(write(world, replicas, 3)).toEqual(served(3));
    replicas[0].disk.full = true;
    // What is under way when it fills up is in doubt.
    write(world, replicas, 1);
    expect(write(world, replicas, 60)).toEqual(served(60));
    replicas[0].heal();
    world.runFor(5000);
    expect(write(world, replicas, 3)).toEqual(served(3));
    expect(world.checker.violations).toEqual([]);
  });

  it.each([1, 2])('seed %i: when the first reaches the sender but no other replica', (seed) => {
    const { world, replicas, others } = formed(seed, 5);
    for (const replica of replicas.slice(1)) world.network.cutBoth(replicas[0].address, replica.address);
    world.runFor(4000);
    expect(write(world, others, 30)).toEqual(served(30));
    const began = world.queue.now;
    expect(write(world, [replicas[0]], 1)).toEqual([expect.stringMatching(/^NOQUORUM .* was not applied$/)]);
    expect(world.queue.now - began).toBeLessThan(1000);
  });

  it('and does not delay plain requests of its slot if no replica can lead', () => {
    const { world, replicas, others } = formed(1, 5);
    for (const replica of replicas.slice(1)) replica.crash();
    world.runFor(4000);
    const step = { do: 'set', value: 'x' } as const;
    const request = { kind: 'step', keys: [KEY], value: '', step, level: SERIAL } as const;
    others[0].ask(request, () => {});
    world.runFor(50);
    const began = world.queue.now;
    expect(world.ask(others[0], { kind: 'set', keys: [KEY], value: 'y' }).failure).toBe(null);
    expect(world.queue.now - began).toBeLessThan(50);
  });
});

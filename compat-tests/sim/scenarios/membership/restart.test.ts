import { expect, it } from 'vitest';
import { slotOf } from '../../../../cluster/ring/slot.js';
import type { Outcome } from '../../world/sim-call.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** What clients of a node are given that has just been started again. */

const LONG_MS = 8000;
const KEY = 'plate';

/**
 * Who holds the key, and in a cluster of five the other two, of which the first would stand in before the
 * second.
 */
function places(world: SimWorld): { replicas: SimNode[]; fallback: SimNode; last: SimNode } {
  const slot = slotOf(KEY);
  const { topology } = world.nodes.find(({ instance }) => instance!.node.topology.isReplica[slot] === 0)!
    .instance!.node;
  const nodeOf = (member: number): SimNode =>
    world.nodes.find(({ address }) => address === topology.members[member].busAddress)!;
  const replicas = [...topology.replicas(slot)];
  for (const replica of replicas) topology.setAlive(replica, false);
  const fallback = topology.firstLive[slot];
  for (const replica of replicas) topology.setAlive(replica, true);
  const last = topology.members.findIndex((_, member) => ![...replicas, fallback].includes(member));
  return { replicas: replicas.map(nodeOf), fallback: nodeOf(fallback), last: nodeOf(last) };
}

/** Whether the node would ask the other one things. */
function uses(node: SimNode, other: SimNode): boolean {
  if (node.instance?.node.ready !== true) return false;
  const { topology } = node.instance.node;
  return topology.alive[topology.members.findIndex(({ busAddress }) => busAddress === other.address)] === 1;
}

it('a write that a restarted node sends to a non-replica still reaches the replicas', () => {
  // It may take seconds until they dial each other again.
  const world = new SimWorld(1, 5, { sloppy: true, requestTimeoutMs: 20_000 });
  world.form();
  const { replicas, fallback, last } = places(world);
  last.crash();
  world.runFor(LONG_MS);
  for (const replica of replicas) world.network.cutBoth(replica.address, last.address);
  last.start();
  expect(world.runUntil(() => uses(last, fallback))).toBe(true);
  let outcome: Outcome | undefined;
  last.ask({ kind: 'incr', keys: [KEY], value: '', level: 0 }, (answer) => {
    outcome = answer;
  });
  world.runFor(50);
  world.network.healAll();
  expect(world.runUntil(() => replicas.some((replica) => uses(last, replica)))).toBe(true);
  expect(world.runUntil(() => outcome !== undefined, 300)).toBe(true);
  expect(outcome!.failure).toBe(null);
  expect(world.checker.violations).toEqual([]);
});

it.each([1, 2, 3, 4, 5])(
  'seed %i: a restarted node knows which members are alive before it serves',
  (seed) => {
    const world = new SimWorld(seed, 5);
    world.form();
    const [restarted, ...others] = world.nodes;
    others[0].crash();
    restarted.crash();
    world.runFor(LONG_MS);
    restarted.start();
    const seen: boolean[] = [];
    expect(
      world.runUntil(() => {
        seen.push(...others.slice(1).map((other) => uses(restarted, other)));
        return restarted.instance?.node.ready === true;
      }, 600),
    ).toBe(true);
    // None was used before all could be.
    expect(seen.slice(-3)).toEqual([true, true, true]);
    expect(seen.slice(0, -3)).not.toContain(true);
  },
);

it('a member that neither answers nor refuses keeps a node that starts again from serving for a second, no longer', () => {
  const world = new SimWorld(1, 3);
  world.form();
  const [restarted, other, silent] = world.nodes;
  restarted.crash();
  world.runFor(LONG_MS);
  world.network.cutBoth(restarted.address, silent.address);
  restarted.start();
  const isReady = (): boolean => restarted.instance?.node.ready === true;
  expect(world.runUntil(isReady, 900)).toBe(false);
  expect(world.runUntil(isReady, 300)).toBe(true);
  expect(uses(restarted, other)).toBe(true);
});

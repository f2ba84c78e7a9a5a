import { expect, it } from 'vitest';
import { slotOf } from '../../../../cluster/ring/slot.js';
import { judge } from '../../checks/judgement.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);
const ROUNDS = 25;

/** One operation on all keys that have the same coordinator, as this node sees it. */
function setMany(world: SimWorld, node: SimNode, value: string): void {
  if (node.instance?.node.ready !== true) return;
  const { firstLive } = node.instance.node.topology;
  const first = firstLive[slotOf(world.random.pick(KEYS))];
  const keys = KEYS.filter((key) => firstLive[slotOf(key)] === first);
  node.ask({ kind: 'set', keys, value, level: 0 }, ({ dots }) => {
    dots.forEach((dot, i) => void world.checker.told(keys[i], dot));
  });
}

/** Five nodes, three replicas: the keys of one coordinator have different ones. */
it.each([1, 2])(
  'writes of many keys at once are on all replicas of each, whoever dies meanwhile: seed %i',
  (seed) => {
    const world = new SimWorld(seed, 5, { cacheBytes: 1000 });
    world.form();
    for (let round = 0; round < ROUNDS; round++) {
      for (const node of world.nodes) setMany(world, node, `${node.address} ${round}`);
      const node = world.random.pick(world.nodes);
      if (node.instance === undefined) node.start();
      else if (world.nodes.every(({ instance }) => instance !== undefined)) node.crash();
      world.runFor(world.random.between(1, 1500));
    }
    expect(world.checker.acknowledged).toBeGreaterThan(500);
    // Enough other replicas have what was acknowledged.
    const lost = world.random.pick(world.nodes);
    if (lost.instance !== undefined) lost.crash();
    lost.loseDisk();
    judge(world);
    expect(world.checker.violations).toEqual([]);
  },
);

import { type Fault, later } from './fault.js';

const SHORTEST_MS = 1000;
const LONGEST_MS = 30_000;

/** Faults that leave a node running but degraded: packet loss and CPU starvation. */
export const sicknessFaults: readonly Fault[] = [
  {
    name: 'lossy node',
    strike(world) {
      const { random, network } = world;
      const { address } = random.pick(world.nodes);
      const share = random.between(0.1, 0.4);
      world.tell(`of the packets to ${address} ${Math.round(100 * share)} % are lost`);
      network.lose(address, share);
      later(world, SHORTEST_MS, LONGEST_MS, () => network.lose(address, 0));
      return true;
    },
  },
  {
    name: 'starved process',
    strike(world) {
      const node = world.random.pick(world.nodes);
      world.tell(`${node.address} gets a tenth of the time it needs`);
      world.starve(node, world.random.between(SHORTEST_MS, LONGEST_MS));
      return true;
    },
  },
];

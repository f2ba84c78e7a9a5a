import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import type { Fault } from './fault.js';
import { inRound } from './round-faults.js';

const SHORTEST_MS = 150;
const LONGEST_MS = 9000;
/** Nodes that become busy together do so within this time, in ms. */
const SPREAD_MS = 500;

/** Faults that block a node's main thread with a long task. Clients may wait, but must get no error. */
export const busyFaults: readonly Fault[] = [
  { name: 'busy node', strike: (world) => occupy(world, world.random.pick(world.nodes)) },
  {
    name: 'several busy nodes',
    strike(world) {
      const { random, queue, nodes } = world;
      for (const node of random.shuffled(nodes).slice(0, 2 + random.below(nodes.length)))
        queue.after(random.between(0, SPREAD_MS), () => occupy(world, node));
      return true;
    },
  },
  { name: 'busy proposer', strike: (world) => inRound(world, ({ proposer }) => occupy(world, proposer)) },
  { name: 'busy acceptor', strike: (world) => inRound(world, ({ acceptor }) => occupy(world, acceptor)) },
];

function occupy(world: SimWorld, node: SimNode): boolean {
  if (world.calm || node.instance === undefined || node.frozen) return false;
  node.work(SHORTEST_MS * (LONGEST_MS / SHORTEST_MS) ** world.random.next());
  return true;
}

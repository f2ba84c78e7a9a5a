import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import { type Fault, later } from './fault.js';

/** Largest small clock offset, in ms, which the cluster must tolerate. `FAR_MS` exceeds `max-clock-drift`. */
const LITTLE_MS = 200;
const FAR_MS = 20_000;

/** Faults that skew, jump or stop a node's wall clock. */
export const clockFaults: readonly Fault[] = [
  {
    name: 'clock a little off',
    strike(world) {
      set(world, world.random.pick(world.nodes), world.random.between(-LITTLE_MS, LITTLE_MS));
      return true;
    },
  },
  {
    name: 'clock jumps ahead',
    strike(world) {
      return jump(world, world.random.between(LITTLE_MS, FAR_MS));
    },
  },
  {
    name: 'clock jumps back',
    strike(world) {
      return jump(world, -world.random.between(LITTLE_MS, FAR_MS));
    },
  },
  {
    name: 'clock stops',
    strike(world) {
      const node = world.random.pick(world.nodes);
      world.tell(`the clock of ${node.address} stands still`);
      node.stopClock();
      later(world, 500, FAR_MS, () => {
        world.tell(`the clock of ${node.address} goes again`);
        node.startClock();
        later(world, 100, FAR_MS, () => set(world, node, 0));
      });
      return true;
    },
  },
];

/** A wrong time source. Each clock takes the wrong time, and later the right one, at its own moment. */
export const clocksJumpTogether: Fault = {
  name: 'clocks jump together',
  strike(world) {
    const { random, nodes } = world;
    const ms = random.between(LITTLE_MS, FAR_MS);
    const spreadMs = random.pick([1, 100, 2000]);
    const first = random.pick(nodes);
    set(world, first, ms);
    // No clock may follow once the faults are healed.
    for (const node of nodes) later(world, 0, spreadMs, () => first.skewMs === ms && set(world, node, ms));
    later(world, spreadMs, FAR_MS, () => {
      for (const node of nodes) later(world, 0, spreadMs, () => set(world, node, 0));
    });
    return true;
  },
};

function set(world: SimWorld, node: SimNode, ms: number): void {
  world.tell(`the clock of ${node.address} is off by ${Math.round(ms)} ms`);
  node.skewMs = ms;
  const ahead = world.nodes.map(({ skewMs }) => skewMs).filter((skew) => skew > LITTLE_MS);
  if (2 * ahead.length > world.nodes.length) world.mostAheadMs = Math.max(world.mostAheadMs, ...ahead);
}

/** Offsets a random node's clock by `ms`, and corrects it some time later. */
function jump(world: SimWorld, ms: number): boolean {
  const node = world.random.pick(world.nodes);
  set(world, node, ms);
  later(world, 100, FAR_MS, () => set(world, node, 0));
  return true;
}

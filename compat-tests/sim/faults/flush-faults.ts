import type { SimNode } from '../world/sim-node.js';
import type { MissedFlush, SimWorld } from '../world/sim-world.js';
import type { Fault } from './fault.js';

/** A fault ends after this time if the flush does not succeed, whatever the plan's `length`. */
const LONGEST_MS = 2500;
/** Otherwise it ends within this time after the flush, mostly before the leader has noticed it. */
const AFTER_FLUSH_MS = 400;
const QUIET_CHANCE = 0.6;

/** Starts a fault of a leader, and returns the function that ends it. */
type Begin = (world: SimWorld, leader: SimNode, others: readonly SimNode[]) => () => void;

/** Faults that make a key's leader miss a flush. `FlushWitness` chooses the key and the moments. */
export const flushFaults: readonly Fault[] = [
  missedFlush('leader cut off at a flush', cut),
  missedFlush('leader half cut off at a flush', (world, leader, others) =>
    cut(world, leader, world.random.shuffled(others).slice(1)),
  ),
  missedFlush('leader frozen at a flush', (_, leader) => {
    leader.freeze();
    return () => leader.thaw();
  }),
];

function missedFlush(name: string, begin: Begin): Fault {
  return {
    name,
    strike(world) {
      const { nodes, random, queue } = world;
      if (!world.whole || nodes.length < 3 || world.missedFlush !== undefined) return false;
      let heal: (() => void) | undefined;
      const end = (): void => {
        if (world.missedFlush !== missed) return;
        world.missedFlush = undefined;
        heal?.();
      };
      const missed: MissedFlush = {
        isQuiet: random.chance(QUIET_CHANCE),
        strike(key) {
          const leader = world.whole && !world.calm ? world.lineOf(key)[0] : undefined;
          if (leader === undefined) return void end();
          world.tell(`${name}: ${leader.address}`);
          const others = nodes.filter((node) => node !== leader);
          heal = begin(world, leader, others);
          return leader;
        },
        endSoon: () => void queue.after(random.between(0, AFTER_FLUSH_MS), end),
      };
      world.missedFlush = missed;
      queue.after(LONGEST_MS, end);
      return true;
    },
  };
}

/** The others lose their connections at once. The leader is not told. */
function cut({ network }: SimWorld, { address }: SimNode, others: readonly SimNode[]): () => void {
  for (const other of others) {
    network.cutBoth(address, other.address);
    network.drop(other.address, address);
  }
  return () => {
    for (const other of others) {
      network.mend(address, other.address);
      network.mend(other.address, address);
    }
  };
}

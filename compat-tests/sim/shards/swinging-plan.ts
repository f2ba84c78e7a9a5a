import { RING_CHANGES, RING_STEP_FAULTS } from '../faults/all.js';
import { grownPlan } from '../growth/grown-plan.js';
import type { Plan } from '../simulation.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';

const WIDEST = 12;
/** Share of the ways to and from `WIDEST` nodes that halt at a size in between. */
const HALT_CHANCE = 0.1;
/** A ring change waits for nodes that are down, so faults must leave gaps. */
const FAULT_EVERY_MS = [1500, 3000];
const LONGEST_FAULT = 0.12;
/** The runs are several times as long as those of `grownPlan`, so their clients pause longer. */
const TIMES_SLOWER = 5;
const MOST_SECONDS = 180;
/** The summary counts under this name the seeds that have made their whole way under faults. */
export const SWUNG = 'grown and shrunk';

/** The clients, faults and judge of `grownPlan`, until the cluster has grown to 12 nodes and shrunk to 3. */
export function swingingPlan(seed: number, isBySlot?: boolean): Plan {
  const plan = grownPlan(seed, isBySlot);
  const random = new SimRandom(`sizes ${seed}`);
  const halt = (): number[] => (random.chance(HALT_CHANCE) ? [4 + random.below(WIDEST - 4)] : []);
  const sizes = [...halt(), WIDEST, ...halt(), 3];
  const { faults, length = 1 } = plan.troubles!;
  const aimed = [...RING_STEP_FAULTS.keys()].filter(() => random.chance(0.5));
  return {
    ...plan,
    formed: undefined,
    seconds: MOST_SECONDS,
    steps: { ...plan.steps!, thinkMs: TIMES_SLOWER * plan.steps!.thinkMs },
    troubles: {
      faults: [...new Set([...faults.filter((name) => !RING_CHANGES.has(name)), ...aimed])],
      everyMs: random.pick(FAULT_EVERY_MS),
      length: Math.min(length, LONGEST_FAULT),
    },
    steer(world) {
      if (!world.operator.idle) return true;
      if (sizes.length > 0) resize(world, sizes.shift()!);
      else world.struck.set(SWUNG, 1);
      return !world.struck.has(SWUNG);
    },
  };
}

function resize(world: SimWorld, size: number): void {
  const { operator, nodes, random } = world;
  for (const node of random.shuffled(nodes).slice(size)) operator.wants({ what: 'leave', node });
  for (let count = nodes.length; count < size; count++)
    operator.wants({ what: 'join', node: world.addNode({ seeds: world.someMembers() }) });
}

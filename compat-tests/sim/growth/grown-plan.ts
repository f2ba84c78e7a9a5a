import { QUORUM } from '../../../cluster/ring/levels.js';
import { MODE_CHANGES, RACK_FAULTS, RING_CHANGES, SLOT_CUTS } from '../faults/all.js';
import type { Plan } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { SimRandom } from '../world/sim-random.js';
import { grow, shardBySlot } from './cut-scenes.js';

const SECONDS = 7;
/** Share of the seeds in which the cluster grows under the faults, and not before them. */
const GROWING_CHANCE = 0.25;
/** Share of the seeds whose cluster has a register for each slot, and may get shards during the run. */
const BY_SLOT_CHANCE = 0.15;
const FURTHER_CHANGES_CHANCE = 0.15;

/**
 * Returns a plan of `--steps` for three nodes with the product's default levels and `sloppy`. They grow to
 * between four and six. The judge and the faults are those of three nodes, with `SLOT_CUTS` in addition. The
 * keys of each history share a slot.
 */
export function grownPlan(
  seed: number,
  isBySlot = new SimRandom(`by slot ${seed}`).chance(BY_SLOT_CHANCE),
): Plan {
  const random = new SimRandom(`grown ${seed}`);
  const plan = swarmPlan({ seed, nodes: 3, minutes: SECONDS / 60, steps: true, replicas: false });
  const { replyWithinMs: _, kinds = [], ...steps } = plan.steps!;
  const usual = plan.troubles!.faults.filter(
    (name) => ![MODE_CHANGES, RING_CHANGES, RACK_FAULTS].some((all) => all.has(name)),
  );
  const isGrowing = random.chance(GROWING_CHANCE);
  const members = random.pick([4, 4, 4, 4, 5, 6]);
  const changes = random.chance(FURTHER_CHANGES_CHANCE)
    ? [...RING_CHANGES.keys(), 'shards cut anew', 'shards cut anew']
    : ['node joins'];
  const { everyMs, length } = plan.troubles!;
  return {
    ...plan,
    nodes: 3,
    formed: (world) => {
      if (isBySlot) shardBySlot(world);
      if (!isGrowing) grow(world, members - 3);
    },
    troubles: {
      faults: [...usual, ...SLOT_CUTS.keys(), ...changes],
      // Frequent faults make leaders distrust their records, which hides what a lasting cut does.
      everyMs: everyMs * random.pick([1, 3, 8]),
      length,
      first: isGrowing ? 'node joins' : random.pick([...SLOT_CUTS.keys()]),
    },
    settings: {
      ...plan.settings,
      sharding: 'auto',
      sloppy: 'default',
      replicas: 3,
      readQuorum: QUORUM,
      writeQuorum: QUORUM,
      tearsAtPages: true,
    },
    steps: {
      ...steps,
      clients: steps.clients + members,
      kinds: ['numbers', 'numbers', random.pick(kinds)],
      usages: ['one slot'],
    },
    ringChanges: { leastMembers: 3, mostMembers: members, racks: 0 },
  };
}

import { QUORUM } from '../../../cluster/ring/levels.js';
import { MODE_CHANGES, RING_CHANGES } from '../faults/all.js';
import { grownPlan } from '../growth/grown-plan.js';
import { swingingPlan } from '../shards/swinging-plan.js';
import type { Plan } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { SimRandom } from '../world/sim-random.js';

interface ListingOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly growth?: true;
  readonly shards?: true;
}

/**
 * Returns a plan with only the clients of `ListingWorkload`, at the product's default levels. It has the
 * faults and ring changes of `--growth`, `--shards` or `--steps`. A single node stays alone.
 */
export function listingPlan({ seed, nodes, minutes, growth, shards }: ListingOptions): Plan {
  const random = new SimRandom(`listings ${seed}`);
  const isSharded = growth === true || shards === true;
  const plan = shards
    ? swingingPlan(seed)
    : growth
      ? grownPlan(seed, false)
      : swarmPlan({ seed, nodes: Math.max(nodes, 3), minutes, steps: true });
  const isAlone = nodes === 1 && !isSharded;
  const isAcrossSlots = !isSharded || seed % 3 !== 0;
  const isKept = (fault: string): boolean =>
    isSharded || !(MODE_CHANGES.has(fault) || (isAlone && RING_CHANGES.has(fault)));
  const { faults, first } = plan.troubles!;
  // The operator would put the cluster into Dynamo mode for a further node.
  const ringChanges = plan.ringChanges && { ...plan.ringChanges, mostMembers: plan.settings!.replicas! };
  return {
    ...plan,
    ...(!isSharded && { ringChanges }),
    ...(isAlone && { nodes: 1, ringChanges: undefined }),
    // A walk waits for every shard, so a short run with cuts would judge few.
    seconds: growth ? 2 * plan.seconds : plan.seconds,
    steps: undefined,
    listings: {
      thinkMs: random.pick([40, 100, 300]) * (shards ? 5 : 1),
      isAcrossSlots,
      hasScripts: !(isSharded && isAcrossSlots),
    },
    troubles: {
      ...plan.troubles!,
      faults: faults.filter(isKept),
      first: first !== undefined && isKept(first) ? first : undefined,
    },
    settings: {
      ...plan.settings,
      sharding: 'auto',
      sloppy: 'default',
      syncMode: 'always',
      readQuorum: QUORUM,
      writeQuorum: QUORUM,
      tearsAtPages: true,
    },
  };
}

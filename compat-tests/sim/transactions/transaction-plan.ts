import { grownPlan } from '../growth/grown-plan.js';
import { swingingPlan } from '../shards/swinging-plan.js';
import type { Plan } from '../simulation.js';
import { SimRandom } from '../world/sim-random.js';

/**
 * The faults and the judge of `grownPlan`, or with `shards` of `swingingPlan`, for keys without a hash tag.
 * Each history spans shards, and must keep the order of each connection.
 */
export function transactionPlan({ seed, shards }: { readonly seed: number; readonly shards?: true }): Plan {
  const plan = shards ? swingingPlan(seed, false) : grownPlan(seed, false);
  const random = new SimRandom(`transactions ${seed}`);
  const kinds = [
    'accounts',
    'names',
    random.pick(['numbers', 'queues', 'backlogs', 'counters'] as const),
  ] as const;
  // The leaders work otherwise while a replica follows, so some runs have none.
  const hasRedisReplica = random.chance(0.5);
  return { ...plan, hasRedisReplica, steps: { ...plan.steps!, kinds, usages: ['any slots'] } };
}

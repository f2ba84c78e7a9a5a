import type { Plan } from '../simulation.js';
import type { SimRandom } from '../world/sim-random.js';

/** Sets of replica counts (N) between which a seed may switch. Most omit N = 1, which allows no disk loss. */
const REPLICA_COUNTS = [
  [3, 5],
  [3, 4, 5],
  [2, 3, 5],
  [1, 3],
  [1, 2, 3, 5],
];

/**
 * Adds changes of the replica count to a plan. They move data only in a sharded cluster, so half of the plans
 * with step clients start sharded.
 */
export function withReplicaChanges(plan: Plan, random: SimRandom): Plan {
  const { troubles, steps, ringChanges } = plan;
  const changes = Array.from({ length: 1 + troubles!.faults.length / 3 }, () => 'replicas changed');
  const replicaCounts = random.pick(REPLICA_COUNTS);
  const resizing: Plan = {
    ...plan,
    troubles: { ...troubles!, first: 'replicas changed', faults: [...troubles!.faults, ...changes] },
    ringChanges: { ...ringChanges!, replicaCounts },
  };
  if (steps === undefined) return resizing;
  return {
    ...resizing,
    settings: { ...plan.settings, sharding: random.pick(['auto', 'dynamo']) },
    steps: { ...steps, usages: ['default', 'serial', 'tagged'] },
    ringChanges: { ...ringChanges!, replicaCounts, mostMembers: Math.max(...replicaCounts) },
  };
}

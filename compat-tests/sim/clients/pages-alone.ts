import { DEFAULT } from '../../../cluster/ring/levels.js';
import type { Plan } from '../simulation.js';
import type { SimRandom } from '../world/sim-random.js';

/**
 * The cluster and the faults of a plan, with busy clients of collections alone. All of these are paged: see
 * `useTinyPages`.
 */
export function pagesAlone(plan: Plan, random: SimRandom): Plan {
  const { seed, nodes, seconds, rounds, troubles, settings, ringChanges, levels, collections } = plan;
  return {
    ...{ seed, nodes, seconds, rounds, settings, ringChanges, levels },
    troubles: { faults: troubles!.faults, everyMs: Math.min(troubles!.everyMs, random.between(500, 3000)) },
    // Without any plain client, all writes would be taken for linearizable ones.
    clients: 1,
    mix: { get: 1 },
    collections: {
      // The disks that may be lost are counted by these.
      levels: levels ?? [DEFAULT],
      ...collections,
      clients: 2,
      thinkMs: random.pick([20, 60, 150]),
      areLarge: true,
    },
  };
}

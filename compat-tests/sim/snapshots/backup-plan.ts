import type { Plan } from '../simulation.js';
import type { SimRandom } from '../world/sim-random.js';

/** Returns a plan with the same cluster and faults, whose only clients transfer money and take snapshots. */
export function backupsAlone(plan: Plan, random: SimRandom): Plan {
  const { seed, nodes, seconds, rounds, troubles, settings, ringChanges } = plan;
  return {
    ...{ seed, nodes, seconds, rounds, troubles, ringChanges },
    settings: { ...settings, mixedVersions: false },
    clients: 0,
    backups: {
      tellers: 2 + random.below(4),
      thinkMs: random.pick([20, 100, 300]),
      everyMs: random.between(500, 3000),
      areLarge: random.chance(0.6),
    },
  };
}

import { servicePlan } from '../service/service-plan.js';
import type { Plan } from '../simulation.js';
import type { SwarmOptions } from '../swarm-options.js';
import { SimRandom } from '../world/sim-random.js';

const SERVICE_CHANCE = 0.3;
export const CACHE_CHANCE = 0.75;
const EXPIRY_CHANCE = 0.5;

/**
 * Returns an unsharded plan with only the clients of search. Its faults are those of a plan that judges
 * service, or those that `usualPlan` chooses, made frequent and short.
 */
export function searchPlan(given: SwarmOptions, usualPlan: (options: SwarmOptions) => Plan): Plan {
  const random = new SimRandom(`search ${given.seed}`);
  // With fewer replicas a node that is about to join would need sharding, and no script could search.
  const kinds = { elastic: random.chance(0.4), handovers: random.chance(0.4), replicas: false };
  const options = { ...kinds, ...given, search: false, unsharded: true };
  const thinkMs = random.pick([60, 150, 400]);
  const judgesService = given.service ?? random.chance(SERVICE_CHANCE);
  // A flush would remove the keys by which service is judged.
  const expires = !judgesService && random.chance(EXPIRY_CHANCE);
  const search = { thinkMs, expires, isCached: random.chance(CACHE_CHANCE) };
  const alone = { clients: 0, collections: undefined, steps: undefined, pops: undefined, rounds: 1, search };
  if (judgesService) return { ...servicePlan(options), ...alone, tourEveryMs: undefined };
  const plan = usualPlan(options);
  const faults = plan.troubles!.faults.filter(
    (name) => name !== 'mode changed' && !(expires && name.startsWith('clock')),
  );
  return {
    ...plan,
    ...alone,
    settings: { ...plan.settings, sharding: 'auto', tearsAtPages: true },
    troubles: { ...plan.troubles, faults, everyMs: random.pick([500, 1200]), length: 0.3 },
  };
}

import { grownPlan } from '../growth/grown-plan.js';
import type { Plan } from '../simulation.js';
import { SimRandom } from '../world/sim-random.js';
import { CACHE_CHANCE } from './search-plan.js';

/** Returns the faults of `grownPlan`, whose three nodes get shards, for the clients of search. */
export function grownSearchPlan(seed: number): Plan {
  const random = new SimRandom(`search with shards ${seed}`);
  const plan = grownPlan(seed, false);
  const thinkMs = random.pick([60, 150]);
  const search = { thinkMs, expires: false, isCached: random.chance(CACHE_CHANCE), hasShards: true };
  return { ...plan, steps: undefined, search };
}

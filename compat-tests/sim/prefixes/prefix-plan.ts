import { prefixesChange } from '../faults/prefix-faults.js';
import type { Plan } from '../simulation.js';

/**
 * Adds changes of the slot prefixes to a plan's faults. The first comes at once, because a cluster that grows
 * takes no later one.
 */
export function withNewPrefixes(plan: Plan): Plan {
  const troubles = plan.troubles!;
  const changes = Array<string>(Math.ceil(troubles.faults.length / 3)).fill(prefixesChange.name);
  return {
    ...plan,
    hasShortRehashSteps: true,
    troubles: { ...troubles, faults: [...troubles.faults, ...changes], first: prefixesChange.name },
  };
}

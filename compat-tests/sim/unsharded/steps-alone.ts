import { QUORUM } from '../../../cluster/ring/levels.js';
import { RING_CHANGES, RING_STEP_FAULTS } from '../faults/all.js';
import type { Plan } from '../simulation.js';
import type { SimRandom } from '../world/sim-random.js';
import type { Usage } from './shared-keys.js';

/**
 * Approximate steps per second of all clients together, if none has to wait. They take half of a seed's CPU
 * time.
 */
const STEPS_A_SECOND = 40;
const FAULT_EVERY_MS = [300, 600, 1200];
const LONGEST_FAULT = 0.4;
const FURTHER_NODE_CHANCE = 0.4;
const LONG_SCRIPTS_CHANCE = 0.5;

/**
 * Reduces an unsharded plan to its step clients, so that seeds are cheap. Faults are frequent and short. A
 * change of the ring or the sharding starts at once, except in plans where only the coordinator fails.
 */
export function stepsAlone(whole: Plan, random: SimRandom): Plan {
  const { clients, depth, replyWithinMs } = whole.steps!;
  const isPrompt = replyWithinMs !== undefined;
  // A pipeline has two chunks on the average, each of (depth + 1) / 2 steps.
  const thinkMs = (1000 * clients * (depth + 1)) / STEPS_A_SECOND;
  const hasLongScripts = !isPrompt && random.chance(LONG_SCRIPTS_CHANCE);
  const steps = { ...whole.steps!, thinkMs, hasQueuedScripts: true, hasLongScripts };
  const plan = { ...whole, clients: 0, collections: undefined, rounds: 1, steps };
  if (isPrompt) return plan;
  const { faults, length = 1 } = plan.troubles!;
  const everyMs = random.pick(FAULT_EVERY_MS);
  const troubled = { ...plan, troubles: { faults, everyMs, length: Math.min(length, LONGEST_FAULT) } };
  if (plan.ringChanges !== undefined) {
    const changes = faults.filter((name) => RING_CHANGES.has(name));
    const first = plan.nodes < plan.settings!.replicas! ? 'node joins' : random.pick(changes);
    // A machine may be lost permanently. The ring then needs the votes of all others, so a power loss must
    // not cost a node its votes.
    return beginningWith(
      { ...troubled, settings: { ...plan.settings, tearsAtPages: true } },
      plan.troubles!.first ?? first,
    );
  }
  if (plan.nodes === plan.settings!.replicas && random.chance(FURTHER_NODE_CHANCE))
    return withFurtherNode(troubled, random);
  return beginningWith(using(troubled, ['default', 'serial', 'tagged']), 'mode changed');
}

/**
 * Makes one more node join than there are replicas. The cluster shards itself if all keys have hash tags;
 * otherwise the operator must shard it.
 */
function withFurtherNode(plan: Plan, random: SimRandom): Plan {
  const { troubles, nodes } = plan;
  const more = [...RING_STEP_FAULTS.keys()].filter(() => random.chance(0.5));
  const growing: Plan = {
    ...using(plan, random.chance(0.5) ? ['tagged'] : ['default', 'serial', 'tagged']),
    troubles: { ...troubles!, faults: [...new Set([...troubles!.faults, ...more])] },
    settings: { ...plan.settings, sharding: 'auto', readQuorum: QUORUM, writeQuorum: QUORUM },
    ringChanges: { leastMembers: nodes, mostMembers: nodes + 1, racks: 0 },
  };
  return beginningWith(growing, 'node joins');
}

function using(plan: Plan, usages: readonly Usage[]): Plan {
  return { ...plan, steps: { ...plan.steps!, usages } };
}

function beginningWith(plan: Plan, first: string): Plan {
  const { troubles } = plan;
  return { ...plan, troubles: { ...troubles!, first, faults: [...troubles!.faults, first] } };
}

import { USUAL_MIX } from '../clients/sim-client.js';
import { COMMANDS_DB, SECOND_DB } from '../commands/sim-server.js';
import { FLUSH_FAULTS } from '../faults/all.js';
import type { Plan } from '../simulation.js';
import { KINDS } from '../unsharded/shared-keys.js';
import type { StepPlan } from '../unsharded/step-workload.js';
import type { Troubles } from '../world/sim-chaos.js';
import { SimRandom } from '../world/sim-random.js';

/**
 * Shares of the steps that are flushes. Rare flushes let values grow large, and frequent ones meet faults.
 */
const STEP_CHANCES = [0.01, 0.03, 0.06];
/** Weights of a flush among a plain client's requests, whose weights add up to about 100. */
const PLAIN_WEIGHTS = [0.2, 1];
/** Shares of `FLUSH_FAULTS` among the faults. They strike only while the other faults leave a gap. */
const AIMED_SHARES = [0.2, 0.5, 0.9];
const CHUNKS_CHANCE = 0.3;
/** For plans without steps. Steps within one slot at `SERIAL` are linearizable in every kind of cluster. */
const TAGGED: StepPlan = { clients: 3, thinkMs: 500, gapMs: 50, depth: 3, usages: ['tagged'] };

/**
 * Adds flushes to a plan. Step clients flush their databases, and plain clients theirs. Clients whose judges
 * know no flush are left out if they share those databases. A plan that has only such clients stays as it is.
 */
export function withFlushes(plan: Plan): Plan {
  if ((plan.service ?? plan.cache ?? plan.backups ?? plan.search) !== undefined) return plan;
  const random = new SimRandom(`flushes ${plan.seed}`);
  const { clients, collections, serial, waiting, walks, steps = TAGGED } = plan;
  const isAlone = clients === 0 && (collections ?? serial ?? waiting ?? walks) === undefined;
  const targets = [[COMMANDS_DB], [SECOND_DB], isAlone ? [COMMANDS_DB, SECOND_DB] : [COMMANDS_DB]];
  const flush = (serial ?? walks) === undefined ? random.pick(PLAIN_WEIGHTS) : 0;
  return {
    ...plan,
    hasChunks: plan.hasChunks || (isAlone && random.chance(CHUNKS_CHANCE)),
    mix: { ...(plan.mix ?? USUAL_MIX), flush },
    troubles: steps.replyWithinMs === undefined ? withFlushFaults(plan.troubles!, random) : plan.troubles,
    pipelines: undefined,
    tourEveryMs: undefined,
    steps: {
      ...steps,
      kinds: ['texts', 'texts', random.pick(KINDS), ...(steps.kinds ?? KINDS).slice(0, 2)],
      areLarge: steps.areLarge ?? collections?.areLarge,
      flushes: { chance: random.pick(STEP_CHANCES), targets },
    },
  };
}

function withFlushFaults(troubles: Troubles, random: SimRandom): Troubles {
  const { faults, first } = troubles;
  const share = random.pick(AIMED_SHARES);
  const length = Math.ceil((faults.length * share) / (1 - share));
  const aimed = Array.from({ length }, () => random.pick([...FLUSH_FAULTS.keys()]));
  // A first fault is mostly a ring change, which would leave few flushes to a stable cluster.
  return { ...troubles, faults: [...faults, ...aimed], first: random.chance(0.5) ? first : undefined };
}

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
/** How often one of `FLUSH_FAULTS` tries to strike. It can do so only while all nodes are connected. */
const AIMED_EVERY_MS = [100, 300, 1500];
/** In some seeds the other faults are rarer, and leave more such gaps. */
const TIMES_RARER = [1, 1, 2, 5];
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
  const { faults, everyMs, first } = troubles;
  const usualMs = everyMs * random.pick(TIMES_RARER);
  const aimedMs = random.pick(AIMED_EVERY_MS);
  const length = Math.ceil((Math.max(1, faults.length) * usualMs) / aimedMs);
  const [cutOff, ...others] = FLUSH_FAULTS.keys();
  const names = [cutOff, cutOff, ...others];
  const aimed = Array.from({ length }, () => random.pick(names));
  return {
    ...troubles,
    faults: [...faults, ...aimed],
    everyMs: 1 / (1 / usualMs + 1 / aimedMs),
    // A first fault is mostly a ring change or a long cut, which would leave few flushes to a whole cluster.
    first: random.chance(0.5) ? first : undefined,
  };
}

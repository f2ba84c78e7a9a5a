import { BUSY_FAULTS, OUTAGE_FAULTS } from '../faults/all.js';
import type { Plan } from '../simulation.js';
import type { SwarmOptions } from '../swarm-options.js';
import { withoutDelays } from '../unsharded/prompt-plan.js';
import { SimRandom } from '../world/sim-random.js';
import { CROSS_SLOT_POP_NAMES, POP_NAMES } from './pop-kinds.js';
import type { PopPlan } from './pop-workload.js';

const FAULT_CHANCE = 0.5;
const STEP_LEVELS: PopPlan['levels'] = ['QUORUM', 'QUORUM', 'SERIAL'];
const LOG = { longBytes: 20_000, turnEveryMs: 500 };

/**
 * Returns a plan that checks availability. The cluster has default timeouts, busy nodes and occasional
 * outages, and the `ServiceWatch` checks the clients' replies.
 */
export function servicePlan(options: SwarmOptions): Plan {
  const { seed, minutes } = options;
  const random = new SimRandom(`service ${seed}`);
  const bySeed = [0.6, 0.5, 0.5, 0.25].map((chance) => random.chance(chance));
  const { unsharded = bySeed[0], sloppy = bySeed[1], logged = bySeed[2], elastic = bySeed[3] } = options;
  const replicas = random.pick([3, 3, 3, 5]);
  const nodes = unsharded ? Math.min(options.nodes, replicas - (elastic ? 1 : 0)) : options.nodes;
  const faults = [...BUSY_FAULTS.keys(), ...OUTAGE_FAULTS.keys(), 'handover'].filter(() =>
    random.chance(FAULT_CHANCE),
  );
  const thinkMs = random.pick([300, 700, 1500]);
  return {
    seed,
    nodes,
    seconds: minutes * 60,
    clients: 0,
    settings: {
      replicas,
      sloppy,
      sharding: unsharded ? 'auto' : 'dynamo',
      commitLog: logged ? LOG : null,
      cacheBytes: random.pick([10_000, 1 << 20]),
      hasHeavyValues: true,
    },
    troubles: {
      faults: elastic ? [...faults, 'node joins'] : faults,
      everyMs: random.between(800, 3000),
      first: elastic ? 'node joins' : undefined,
    },
    ringChanges: { leastMembers: nodes, mostMembers: unsharded ? replicas : nodes + 1, racks: 0 },
    service: { thinkMs, heavyEveryMs: random.pick([undefined, 4000, 10_000]) },
    pops: popPlan(random, thinkMs, unsharded ? STEP_LEVELS : ['SERIAL']),
    steps: {
      clients: 2,
      thinkMs: 3 * thinkMs,
      gapMs: 50,
      depth: 3,
      hasLongScripts: true,
      usages: unsharded ? ['default', 'serial'] : ['tagged'],
    },
    tourEveryMs: random.chance(0.3) ? 8000 : undefined,
    prepare: withoutDelays,
  };
}

/** The same check for a cluster with shards, whose clients get all promises of three nodes within a slot. */
export function shardServicePlan(options: SwarmOptions): Plan {
  const plan = servicePlan({ ...options, unsharded: false });
  const acrossSlots = new SimRandom(`pops ${options.seed}`).pick(CROSS_SLOT_POP_NAMES);
  return {
    ...plan,
    settings: { ...plan.settings, sharding: 'consensus', sloppy: 'default' },
    pops: { ...plan.pops!, kinds: [...plan.pops!.kinds, acrossSlots], levels: STEP_LEVELS },
    steps: { ...plan.steps!, usages: ['one slot'] },
  };
}

/**
 * Randomly adds busy-node faults to a plan, and may add blocking pops if it has pipeline clients. A plan with
 * a time limit for replies is returned unchanged.
 */
export function withBusyNodes(plan: Plan, random: SimRandom): Plan {
  if (plan.steps?.replyWithinMs !== undefined) return plan;
  const more = [...BUSY_FAULTS.keys()].filter(() => random.chance(FAULT_CHANCE));
  const troubles = { ...plan.troubles!, faults: [...plan.troubles!.faults, ...more] };
  // Counted pops need a reply log, which a key with a single replica lacks because it has no register.
  const hasRegisters = plan.nodes > 1 && plan.ringChanges?.replicaCounts === undefined;
  const hasPops = hasRegisters && plan.pipelines !== undefined && random.chance(0.5);
  return { ...plan, troubles, pops: hasPops ? popPlan(random, 500, ['SERIAL']) : undefined };
}

function popPlan(random: SimRandom, thinkMs: number, levels: PopPlan['levels']): PopPlan {
  return { kinds: random.shuffled(POP_NAMES).slice(0, 2), workers: 1 + random.below(3), thinkMs, levels };
}

import { COORDINATOR_FAULTS } from '../faults/all.js';
import type { Plan } from '../simulation.js';
import type { SimWorld } from '../world/sim-world.js';
import type { StepPlan } from './step-workload.js';

const REPLY_WITHIN_MS = 2000;
const EVERY_MS = 700;

/**
 * Returns a plan of three nodes with a fast network and disks, whose coordinator fails repeatedly. Steps sent
 * through the other nodes must not fail or wait long.
 */
export function promptPlan(
  { seed, seconds, settings }: Pick<Plan, 'seed' | 'seconds' | 'settings'>,
  steps: StepPlan,
): Plan {
  const { sloppy = true, syncMode = 'everysec', commitLog = null } = settings ?? {};
  return {
    seed,
    nodes: 3,
    seconds,
    clients: 0,
    settings: { sharding: 'auto', sloppy, syncMode, commitLog },
    troubles: { faults: [...COORDINATOR_FAULTS.keys()], everyMs: EVERY_MS },
    steps: { ...steps, replyWithinMs: REPLY_WITHIN_MS },
    prepare: withoutDelays,
  };
}

export function withoutDelays({ network, nodes, random }: SimWorld): void {
  network.delay = () => random.between(0.1, 3);
  for (const { disk } of nodes) disk.delay = () => random.between(0.1, 3);
}

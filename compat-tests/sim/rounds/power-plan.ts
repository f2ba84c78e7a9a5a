import { QUORUM } from '../../../cluster/ring/levels.js';
import type { Plan } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { SimRandom } from '../world/sim-random.js';

const SECONDS = 1.5;
const OF_POWER = [
  'power loss',
  'crash of all',
  'acceptor loses power in a round',
  'proposer dies in a round',
];
const OTHERS = ['slow disk', 'full disk', 'proposer cut off in a round'];

/**
 * Three nodes with a commit log lose power while their clients hardly pause, so that the data rows of many
 * rounds are waiting. The clients and the judge are those of `--steps`.
 */
export function powerPlan(seed: number): Plan {
  const random = new SimRandom(`power ${seed}`);
  const { settings, steps } = swarmPlan({ seed, nodes: 3, minutes: 1, steps: true, logged: true });
  const { replyWithinMs: _, ...habits } = steps!;
  return {
    seed,
    nodes: 3,
    seconds: SECONDS,
    clients: 0,
    hasChunks: random.chance(0.25),
    settings: { ...settings, sharding: 'auto', replicas: 3, readQuorum: QUORUM, writeQuorum: QUORUM },
    steps: { ...habits, clients: 3, depth: 1, thinkMs: 10, gapMs: 1, usages: ['default', 'serial'] },
    troubles: {
      faults: [...OF_POWER, ...OTHERS.filter(() => random.chance(0.3))],
      everyMs: 500,
      length: 0.01,
    },
    formed: (world) => {
      world.network.delay = () => random.between(0.1, 1);
      world.runFor(500);
      // Every seed has one loss of all power.
      world.queue.after(random.between(100, SECONDS * 1000), () => {
        for (const node of world.nodes) node.crash(true);
        world.startAll();
      });
    },
  };
}

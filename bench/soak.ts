import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { leaderOf } from '../compat-tests/harness/cluster-sight.js';
import { TestProcess } from '../compat-tests/harness/process.js';
import type { RingNode } from '../compat-tests/harness/servers.js';
import { Workload } from '../compat-tests/workload/workload.js';
import { say } from './report.js';
import { ringkv } from './systems.js';

const HELP = `npm run bench -- soak [--minutes 10] [--spinners 8] [--restart-leader] [--dynamo]
Runs the mixed workload of the tests on three nodes with default settings, beside processes that spin.
The data is checked on every node after each lap. Any error or wrong reply ends the run with exit code 1.
--restart-leader: each lap stops the leader with SIGTERM, and starts it again. Its connections may end.
--dynamo (or --sharded): in Dynamo mode.`;

const LAP_MS = 10_000;
const DOWN_MS = 2000;
const SHOWN_LOG_LINES = 30;
/** A spinner ends by itself if this process is killed. */
const SPIN = `for (;;) { for (let i = 0; i < 1e8; i++); process.kill(${process.pid}, 0); }`;

const { values: options } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    spinners: { type: 'string', default: '8' },
    'restart-leader': { type: 'boolean', default: false },
    dynamo: { type: 'boolean', default: false },
    sharded: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const isDynamo = options.dynamo || options.sharded;

if (options.help) say(HELP);
else await soak(Number(options.minutes), Number(options.spinners));

async function soak(minutes: number, spinnerCount: number): Promise<void> {
  if (!(minutes > 0 && spinnerCount >= 0)) throw new Error(HELP);
  const { nodes, stop } = await ringkv(3, isDynamo ? { sharding: 'dynamo' } : {});
  const addresses = (): string[] =>
    nodes.filter((node) => node.process.running).map(({ port }) => `127.0.0.1:${port}`);
  const spinners = Array.from(
    { length: spinnerCount },
    () => new TestProcess(process.execPath, ['-e', SPIN]),
  );
  let workload: Workload | undefined;
  try {
    workload = await Workload.start({ addresses }, { benchmark: true, unsharded: !isDynamo });
    const began = performance.now();
    while (performance.now() - began < minutes * 60_000) {
      await lap(workload, nodes);
      say(`${Math.round((performance.now() - began) / 1000)} s: ${workload.figures().split('\n')[0]}`);
    }
    say(`\n${workload.figures()}`);
  } catch (error) {
    for (const node of nodes)
      say(`Log of ${node.port}:\n${node.process.output.split('\n').slice(-SHOWN_LOG_LINES).join('\n')}`);
    throw error;
  } finally {
    await Promise.all(spinners.map((spinner) => spinner.stop('SIGKILL')));
    await Promise.resolve(workload?.end()).finally(stop);
  }
}

async function lap(workload: Workload, nodes: readonly RingNode[]): Promise<void> {
  if (options['restart-leader']) await workload.through(async () => restart(await leaderOf(nodes)));
  // Clients do not rest while they pass the nodes.
  for (const began = performance.now(); performance.now() - began < LAP_MS;) await workload.passesEveryNode();
  await workload.check();
  if (nodes.some((node) => !node.process.running)) throw new Error('a node has ended');
}

async function restart(node: RingNode): Promise<void> {
  say(`restarting the leader at port ${node.port}`);
  await node.process.stop();
  await pause(DOWN_MS);
  await node.start();
  await node.serves();
}

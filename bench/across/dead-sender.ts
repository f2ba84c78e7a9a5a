import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { stableRing } from '../../compat-tests/harness/cluster-sight.js';
import type { RingNode } from '../../compat-tests/harness/servers.js';
import { CLIENTS, median } from '../measure.js';
import { Report, whole } from '../report.js';
import { ringkv } from '../systems.js';
import { hotAccounts } from './transfers.js';

const NODES = 6;
const LOAD_MS = 2000;

const options = new Command('npm run bench -- dead-sender')
  .description('How long keys stay busy after a node has died with transactions across shards under way.')
  .option('--rounds <n>', 'deaths of each kind', Number, NODES)
  .option('--save', 'replace the section of RESULTS.md')
  .parse()
  .opts<{ rounds: number; save?: true }>();

const accounts = hotAccounts();
const ring = await ringkv(NODES);
const report = new Report();
try {
  report.head('from the fault until all eight keys are written', 'median, ms', 'longest, ms');
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    const waits: number[] = [];
    for (let round = 0; round < options.rounds; round++)
      waits.push(await waitAfter(signal, ring.nodes[round % NODES], ring.nodes[(round + 1) % NODES]));
    report.row(`\`${signal}\``, whole(median(waits)), whole(Math.max(...waits)));
  }
  if (options.save) report.save('dead-sender');
} finally {
  await ring.stop();
}

async function waitAfter(signal: NodeJS.Signals, sender: RingNode, other: RingNode): Promise<number> {
  await stableRing(ring.nodes);
  const load = accounts.transfer({ ports: [sender.port] }, Number.POSITIVE_INFINITY, CLIENTS);
  await Promise.race([load, pause(LOAD_MS)]);
  const ended = load.catch(() => {});
  sender.process.signal(signal);
  const faultMs = performance.now();
  const replies = await Promise.all(accounts.all.map((key) => other.command('INCRBY', key, '0')));
  const waitedMs = performance.now() - faultMs;
  const sum = replies.reduce((all, reply) => all + Number(reply.slice(1)), 0);
  if (sum !== 0) throw new Error(`the accounts do not add up: ${replies.join(' ')}`);
  await sender.process.stop('SIGKILL');
  await ended;
  await sender.start();
  await sender.serves();
  return waitedMs;
}

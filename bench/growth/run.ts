import { setTimeout as pause } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { coordinators } from '../../compat-tests/harness/cluster-sight.js';
import { ROW_SECONDS, repeatFor } from '../measure.js';
import { head, row, savePart, say, whole } from '../report.js';
import { ACROSS_SLOTS, Clients, QUEUES, REQUESTS } from './clients.js';
import { type GrowingCluster, GrowingRing, RedisMasters, WORK } from './clusters.js';
import { costOf } from './cost.js';
import { AT_LEADER, coversCosts, GrowthSummary, IDLE, type Measurement } from './summary.js';

const SYSTEMS: Readonly<Record<string, () => GrowingCluster>> = {
  shards: () => new GrowingRing('Shards', {}),
  dynamo: () => new GrowingRing('Dynamo mode', { sharding: 'dynamo' }),
  redis: () => new RedisMasters(),
};
const FIRST_SIZE = 3;
/** Before each load every node gets so many unmeasured requests, to compile the code and fill the caches. */
const WARM_UP = 4000;
/** A smaller cluster gets the warm-up of so many nodes, because a cold baseline would flatter the others. */
const WARM_NODES = 6;
/** Newcomers have compiled nothing, so the first load of a size gets so many times more. */
const FIRST_WARM_UP = 4;
/** The queues get one job for so many requests of another row. */
const REQUESTS_PER_JOB = 10;

const someOf = (flags: string, summary: string, all: string[]): Option =>
  new Option(flags, summary).choices(all).default(all);
const command = new Command('npm run bench -- growth')
  .description('Grows a cluster, and measures what each size can do as a multiple of three nodes.')
  .option('--sizes <n...>', 'numbers of nodes after the first three', ['4', '6', '12'])
  .addOption(
    someOf('--systems <names...>', 'default settings, Dynamo mode, Redis Cluster', Object.keys(SYSTEMS)),
  )
  .addOption(
    someOf('--clients <kinds...>', 'routing by slot, or spread over all nodes', ['routing', 'plain']),
  )
  .addOption(someOf('--loads <names...>', 'commands', Object.keys(REQUESTS)))
  .option(
    '--requests <n>',
    `of a batch; a row has batches for ${ROW_SECONDS} s, after a warm-up`,
    Number,
    20_000,
  )
  .option('--queues', `add a row for a job in ${QUEUES} BullMQ queues with hash tags`)
  .option('--idle <seconds>', 'how long to measure idle nodes; 0 leaves that out', Number, 10)
  .option('--save', 'write a summary into RESULTS.md')
  .parse();
const options = command.opts<{
  sizes: string[];
  systems: string[];
  clients: string[];
  loads: string[];
  requests: number;
  queues?: true;
  idle: number;
  save?: true;
}>();
const sizes = [...new Set([FIRST_SIZE, ...options.sizes.map(Number)])].sort((a, b) => a - b);
if (!sizes.every((size) => Number.isInteger(size) && size >= FIRST_SIZE))
  command.error(`--sizes takes whole numbers of at least ${FIRST_SIZE}`);
if (!(options.requests >= 1)) command.error('--requests takes a number of at least 1');
const fillsSummary =
  sizes.length > 1 &&
  options.systems[0] !== 'redis' &&
  options.idle > 0 &&
  coversCosts(options.clients, options.loads);
if (options.save && !fillsSummary)
  command.error(
    '--save needs the loads SET and GET, both kinds of clients, an idle time, ' +
      `a size above ${FIRST_SIZE}, and shards or dynamo as the first system`,
  );

const summary = new GrowthSummary();
/** The size at which the system under measurement last got its first warm-up. */
let warmSize = 0;

for (const system of options.systems) {
  const cluster = SYSTEMS[system]();
  warmSize = 0;
  try {
    for (const size of sizes) {
      await cluster.growTo(size);
      await measureSize(cluster);
    }
  } finally {
    await cluster.stop();
  }
}
if (options.save && !process.exitCode) savePart('growth', summary.tables());

async function measureSize(cluster: GrowingCluster): Promise<void> {
  const { name, nodes, forwards } = cluster;
  const leaders = await coordinators(nodes[0]);
  const ports = nodes.map(({ port }) => port);
  say(`\n### ${name}, ${nodes.length} nodes\n`);
  say(head(['clients', 'load', 'times three nodes', 'busiest thread, µs', 'all processes, µs', ...WORK]));
  const leader = await cluster.soleLeader?.();
  if (leader !== undefined) {
    await measureLoads(cluster, AT_LEADER, new Clients(ports.map(() => leader)));
  } else {
    for (const kind of forwards ? options.clients : ['routing'])
      await measureLoads(cluster, kind, new Clients(ports, kind === 'routing' ? leaders : undefined));
  }
  if (options.idle > 0) await measureIdle(cluster);
}

async function measureLoads(cluster: GrowingCluster, kind: string, clients: Clients): Promise<void> {
  const warmUp = WARM_UP * Math.max(WARM_NODES, cluster.nodes.length);
  const measure = async (
    load: string,
    count: number,
    run: (count: number) => Promise<void>,
  ): Promise<void> => {
    await run(Math.ceil((warmUp * count) / options.requests / QUEUES) * QUEUES);
    const cost = await costOf(cluster, async () => count * (await repeatFor(ROW_SECONDS, () => run(count))));
    sayRow({ system: cluster.name, nodes: cluster.nodes.length, clients: kind, load, ...cost });
    const errors = clients.errors.splice(0);
    if (errors.length === 0) return;
    process.stderr.write(`${load} had ${errors.length} errors, the first: ${errors[0]}\n`);
    process.exitCode = 1;
  };
  try {
    if (warmSize !== cluster.nodes.length) await clients.send(REQUESTS['SET'], (FIRST_WARM_UP - 1) * warmUp);
    warmSize = cluster.nodes.length;
    for (const load of options.loads.filter((one) => kind !== 'routing' || !ACROSS_SLOTS.includes(one)))
      await measure(load, options.requests, (count) => clients.send(REQUESTS[load], count));
    const jobs = QUEUES * Math.ceil(options.requests / REQUESTS_PER_JOB / QUEUES);
    if (options.queues) await measure('BullMQ job', jobs, (count) => clients.runQueues(count));
  } finally {
    clients.close();
  }
}

function sayRow(measurement: Measurement): void {
  const { clients, load, busiest, all, work } = measurement;
  const base = summary.add(measurement).busiest;
  const counts = WORK.map((_, i) => work[i]?.toFixed(3) ?? '');
  say(row([clients, load, (base / busiest).toFixed(2), busiest.toFixed(1), whole(all), ...counts]));
}

/** The nodes first rest for as long as they are measured, to finish what the loads have left. */
async function measureIdle(cluster: GrowingCluster): Promise<void> {
  const rest = (): Promise<void> => pause(options.idle * 1000);
  await rest();
  const nodes = cluster.nodes.length;
  const cost = await costOf(cluster, () => rest().then(() => options.idle * nodes));
  const { all, work } = cost;
  const base = summary.add({ system: cluster.name, nodes, clients: IDLE, load: IDLE, ...cost }).all;
  const multiple = base > 0 ? ` (${(all / base).toFixed(2)} times a node of three)` : '';
  const counts = work.map((count, i) => `, ${count.toFixed(1)} ${WORK[i]}`).join('');
  say(`\nAn idle node's second: ${(all / 1000).toFixed(1)} ms of processor time${multiple}${counts}.`);
}

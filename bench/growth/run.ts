import { setTimeout as pause } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { coordinators } from '../../compat-tests/harness/cluster-sight.js';
import { head, row, say, whole } from '../report.js';
import { Clients, QUEUES, REQUESTS } from './clients.js';
import { type GrowingCluster, GrowingRing, RedisMasters, WORK } from './clusters.js';
import { type Cost, costOf } from './cost.js';

const SYSTEMS: Readonly<Record<string, () => GrowingCluster>> = {
  shards: () => new GrowingRing('Shards', {}),
  dynamo: () => new GrowingRing('Dynamo mode', { sharding: 'yes' }),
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
const AT_LEADER = 'at the leader';

const someOf = (flags: string, summary: string, all: string[]): Option =>
  new Option(flags, summary).choices(all).default(all);
const command = new Command('npm run bench -- growth')
  .description('Grows a cluster, and measures what each size can do as a multiple of three nodes.')
  .option('--sizes <n...>', 'numbers of nodes after the first three', ['4', '6', '12'])
  .addOption(
    someOf('--systems <names...>', 'default settings, sharding yes, Redis Cluster', Object.keys(SYSTEMS)),
  )
  .addOption(
    someOf('--clients <kinds...>', 'routing by slot, or spread over all nodes', ['routing', 'plain']),
  )
  .option('--requests <n>', 'measured for each row, after a warm-up', Number, 20_000)
  .option('--queues', `add a row for a job in ${QUEUES} BullMQ queues with hash tags`)
  .option('--idle <seconds>', 'how long to measure idle nodes; 0 leaves that out', Number, 10)
  .parse();
const options = command.opts<{
  sizes: string[];
  systems: string[];
  clients: string[];
  requests: number;
  queues?: true;
  idle: number;
}>();
const sizes = [...new Set([FIRST_SIZE, ...options.sizes.map(Number)])].sort((a, b) => a - b);
if (!sizes.every((size) => Number.isInteger(size) && size >= FIRST_SIZE))
  command.error(`--sizes takes whole numbers of at least ${FIRST_SIZE}`);
if (!(options.requests >= 1)) command.error('--requests takes a number of at least 1');

/** The times of three nodes of the system that is being measured, by row. */
const ofThree = new Map<string, number>();
/** The size at which that system last got its first warm-up. */
let warmSize = 0;

for (const system of options.systems) {
  const cluster = SYSTEMS[system]();
  ofThree.clear();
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
    sayRow(kind, load, await costOf(cluster, count, () => run(count)));
    const errors = clients.errors.splice(0);
    if (errors.length === 0) return;
    process.stderr.write(`${load} had ${errors.length} errors, the first: ${errors[0]}\n`);
    process.exitCode = 1;
  };
  try {
    if (warmSize !== cluster.nodes.length) await clients.send(REQUESTS['SET'], (FIRST_WARM_UP - 1) * warmUp);
    warmSize = cluster.nodes.length;
    for (const [load, request] of Object.entries(REQUESTS))
      await measure(load, options.requests, (count) => clients.send(request, count));
    const jobs = QUEUES * Math.ceil(options.requests / REQUESTS_PER_JOB / QUEUES);
    if (options.queues) await measure('BullMQ job', jobs, (count) => clients.runQueues(count));
  } finally {
    clients.close();
  }
}

function sayRow(kind: string, load: string, { busiest, all, work }: Cost): void {
  const base = ofThree.get(`${AT_LEADER} ${load}`) ?? firstTime(`${kind} ${load}`, busiest);
  const counts = WORK.map((_, i) => work[i]?.toFixed(3) ?? '');
  say(row([kind, load, (base / busiest).toFixed(2), busiest.toFixed(1), whole(all), ...counts]));
}

/** The nodes first rest for as long as they are measured, to finish what the loads have left. */
async function measureIdle(cluster: GrowingCluster): Promise<void> {
  const rest = (): Promise<void> => pause(options.idle * 1000);
  await rest();
  const { all, work } = await costOf(cluster, options.idle * cluster.nodes.length, rest);
  const base = firstTime('idle', all);
  const multiple = base > 0 ? ` (${(all / base).toFixed(2)} times a node of three)` : '';
  const counts = work.map((count, i) => `, ${count.toFixed(1)} ${WORK[i]}`).join('');
  say(`\nAn idle node's second: ${(all / 1000).toFixed(1)} ms of processor time${multiple}${counts}.`);
}

/** Returns the first time that was given under this name, which is that of three nodes. */
function firstTime(name: string, time: number): number {
  if (!ofThree.has(name)) ofThree.set(name, time);
  return ofThree.get(name)!;
}

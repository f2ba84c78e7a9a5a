import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { coordinators } from '../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { defaultRun } from './default-run.js';
import { warmUp } from './fill.js';
import { BULK, FORWARDED_SET, LOADS, type Load, SCRIPT, SCRIPT_LOADS } from './loads.js';
import { type Figures, inTurn, medianFigures, residentMB } from './measure.js';
import { say, whole } from './report.js';
import { restartSeconds } from './restart.js';
import { type Fact, factTable, type LoadResult, RING_SYSTEMS, speedTable } from './speed-table.js';
import { measureSteps } from './steps.js';
import { STREAM_LOADS } from './streams.js';
import { EVERYSEC, others, type RingSystem, redis, ringkv, type System } from './systems.js';

const HELP = `npm run bench -- main [--repeat 3] [--scale 1] [--skip-restart] [--only set,evalsha,default,steps]
Measures RingKV against redis-server on this machine, with 50 clients and 100,000 random keys. Redis has appendfsync everysec.
RingKV syncs every write, except in the columns that name everysec too.
Values have 100 bytes, figures are medians, and CPU counts all server processes. All clients use one node,
which coordinates, except in Dynamo mode's "SET, forwarded". Scripts and MULTI count and set an expiry.
--only default: redis-benchmark without options, which keeps all elements of a kind in one key. Its SADD and
ZADD repeat one member, so SPOP and ZPOPMIN find nothing.
--only steps: long queues, and their bytes between nodes; about three minutes.
BullMQ has its defaults, and a hash tag in Dynamo mode. It adds jobs, 500 at a time; then one worker does them,
20 at a time. A round is one exchange between leader and replicas.
Others are measured beside it where they are: NEWEST_REDIS=/path/to/redis-server, valkey-server on the PATH,
KVROCKS=/path/to/kvrocks, and PEER=host:port, a server of any kind that speaks the Redis protocol and holds
nothing of worth: it is filled with over ${whole(BULK.requests)} keys.`;

const STEPS = 'steps';
const HANDOVER = 'handover-min-writes';
const IDLE_WAIT_MS = 3000;
const REST_MS = 40_000;
const RESTART_KEYS = 5_000_000;

const { values: options } = parseArgs({
  options: {
    repeat: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    'skip-restart': { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
  },
});

if (options.help) process.stdout.write(`${HELP}\n`);
else {
  if (options.only !== STEPS) await besideRedis();
  if (isWanted({ title: STEPS })) await steps();
}

async function steps(): Promise<void> {
  const tables = await measureSteps({ repeat: Number(options.repeat), scale: Number(options.scale) });
  process.stdout.write(`\n${tables}\n`);
}

async function besideRedis(): Promise<void> {
  const systems = [await redis(), ...(await others()), await ringkv(1), await ringkv(1, EVERYSEC)];
  const cluster = { ...(await ringkv(3, { sharding: 'dynamo' })), name: 'Dynamo mode' };
  const unsynced = { ...(await ringkv(3, { sharding: 'dynamo', ...EVERYSEC })), name: 'Dynamo, everysec' };
  systems.push({ ...(await ringkv(3)), name: 'unsharded' }, unsynced, cluster);
  const alone = systems.at(-RING_SYSTEMS)!;
  const names = systems.map(({ name }) => name);
  const facts: Fact[] = [];
  const results: LoadResult[] = [];
  const memory: string[][] = [];
  let ofDefault = '';
  try {
    await pause(IDLE_WAIT_MS);
    const idle = residentMB(alone.pids[0]);
    facts.push(['memory of an idle node', `${idle.toFixed(0)} MB`]);
    for (const system of systems) await prepare(system);
    for (const load of LOADS.filter(isWanted)) results.push(await compare(systems, load));
    if (isWanted(FORWARDED_SET))
      results.push(
        await withoutHandover(cluster, (forwarding) =>
          compare([...systems.slice(0, -1), forwarding], FORWARDED_SET),
        ),
      );
    for (const load of [...SCRIPT_LOADS, ...STREAM_LOADS].filter(isWanted))
      results.push(await compare(systems, load));
    if (isWanted(BULK)) {
      results.push(await compare(systems, BULK));
      memory.push(memoryRow('most MB of a process so far', systems, 'VmHWM'));
      await pause(REST_MS);
      memory.push(memoryRow(`MB after ${REST_MS / 1000} s of rest`, systems, 'VmRSS'));
    }
    if (isWanted({ title: 'default' }))
      ofDefault = await defaultRun([systems[0], ...systems.slice(-RING_SYSTEMS)]);
  } finally {
    for (const system of systems) await system.stop();
  }
  if (!options['skip-restart'] && options.only === '') facts.push(await restart());
  const speed = `${speedTable(names, results, memory)}\n\n${factTable(facts)}`;
  process.stdout.write(`\n${speed}\n\n${ofDefault}\n`);
}

async function prepare(system: System): Promise<void> {
  await warmUp(system);
  const connection = await RespConnection.open(system.ports[0], system.host);
  await connection.command('SCRIPT', 'LOAD', SCRIPT);
  connection.close();
}

/** `run` gets the cluster with its clients at a node that does not coordinate. */
async function withoutHandover<Result>(
  cluster: RingSystem,
  run: (forwarding: System) => Promise<Result>,
): Promise<Result> {
  const configure = async (least: string): Promise<void> => {
    for (const node of cluster.nodes) {
      const reply = await node.command('CONFIG', 'SET', HANDOVER, least);
      if (!reply.startsWith('+OK')) throw new Error(`CONFIG SET was answered with ${reply}`);
    }
    await warmUp(cluster);
  };
  const [before] = /\d+(?=\r\n$)/.exec(await cluster.nodes[0].command('CONFIG', 'GET', HANDOVER))!;
  await configure('0');
  const [coordinator] = await coordinators(cluster.nodes[0]);
  const result = await run({ ...cluster, ports: cluster.ports.filter((port) => port !== coordinator) });
  await configure(before);
  return result;
}

async function compare(systems: readonly System[], load: Load): Promise<LoadResult> {
  const mayFail = systems.slice(1, -RING_SYSTEMS);
  const play = async (system: System): Promise<Figures | undefined> => {
    const what = `${load.title.padEnd(32)} ${system.name.padEnd(12)}`;
    try {
      const figures = await load.run(system, load.requests * (load.isOnce ? 1 : Number(options.scale)));
      say(`${what} ${Math.round(figures.throughput)}/s ${figures.cpu.toFixed(1)} µs`);
      return figures;
    } catch (error) {
      if (!mayFail.includes(system)) throw error;
      say(`${what} failed: ${(error as Error).message}`);
      return undefined;
    }
  };
  const runs = await inTurn(systems, load.isOnce ? 1 : Number(options.repeat), play);
  return {
    load,
    figures: runs.map((all) => (all.every((one) => one !== undefined) ? medianFigures(all) : undefined)),
  };
}

function memoryRow(title: string, systems: readonly System[], when: 'VmRSS' | 'VmHWM'): string[] {
  const mostOf = ({ pids }: System): string =>
    pids.length === 0 ? '' : whole(Math.max(...pids.map((pid) => residentMB(pid, when))));
  return [title, ...systems.map(mostOf)];
}

function isWanted({ title }: Pick<Load, 'title'>): boolean {
  return options.only.split(',').some((word) => title.toLowerCase().includes(word.toLowerCase()));
}

async function restart(): Promise<Fact> {
  const what = `restart after \`kill -9\`, ${RESTART_KEYS / 1e6} M keys of 100 bytes, to the first reply`;
  return [what, `${(await restartSeconds(RESTART_KEYS)).toFixed(2)} s`];
}

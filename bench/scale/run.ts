// `npm run bench -- scale`: what grows with the data. One node is filled, killed, and joined by two more.

import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { Redis } from 'ioredis';
import { leaderOf } from '../../compat-tests/harness/cluster-sight.js';
import { RingCluster } from '../../compat-tests/harness/servers.js';
import { filledKey } from '../fill.js';
import { Kvrocks } from '../kvrocks.js';
import { cpuSeconds } from '../measure.js';
import { Report, whole } from '../report.js';
import { redis, ringkv } from '../systems.js';
import { chores } from './chores.js';
import { copiesUnderLoad } from './loaded-copies.js';
import { fillRandomly } from './random-fill.js';
import { holds, says, secondsOf } from './waiting.js';

const VALUE_BYTES = 200;
const SCANNED = { many: 200_000, few: 5000, count: 1000 };
const REWRITTEN = { bytes: 20 << 20, times: 10, waitMs: 40_000 };

const options = new Command('npm run bench -- scale')
  .description('With KVROCKS=/path/to/kvrocks, its restart and full sync are measured too.')
  .option('--keys <list>', 'the sizes, ascending', '2000000,20000000')
  .option('--only <pattern>', 'of growth, load, scan and space', '')
  .option('--save', 'write the tables into RESULTS.md')
  .parse()
  .opts<{ keys: string; only: string; save?: true }>();
const sizes = options.keys.split(',').map(Number);
const report = new Report();

function addRow(name: string, keys: number, restart: number, join: number, cpu: number): void {
  const megabytes = (2 * keys * (VALUE_BYTES + filledKey(0).length)) / 1e6;
  report.row(
    `${name}, ${whole(keys)}`,
    ...[restart, join, megabytes / join, (1e6 * cpu) / (2 * keys)].map((one) => one.toFixed(1)),
  );
}

async function growRingKV(keys: number): Promise<Map<string, string>> {
  const cluster = await RingCluster.start(1, { 'cluster-secret': 'of the benchmark' });
  try {
    const [first] = cluster.nodes;
    const nodes = [first];
    const cpu = (): number => cpuSeconds(nodes.map(({ process }) => process.pid));
    await fillRandomly(first.port, keys, VALUE_BYTES);
    const restart = await secondsOf(async () => {
      await first.process.stop('SIGKILL');
      await first.start();
      await says(first.port, new RegExp(`^:${keys}\r`), 'DBSIZE');
    });
    const cpuBefore = cpu();
    const join = await secondsOf(async () => {
      nodes.push(...(await Promise.all([cluster.join(), cluster.join()])));
      for (const { port } of nodes) await holds(port, keys);
      await says(first.port, /ring_phase:stable/, 'INFO');
    });
    addRow('RingKV', keys, restart, join, cpu() - cpuBefore);
    return await chores(nodes, keys);
  } finally {
    await cluster.stop();
  }
}

async function growKvrocks(program: string, keys: number): Promise<void> {
  const servers = [await Kvrocks.start(program)];
  try {
    const [first] = servers;
    const cpu = (): number => cpuSeconds(servers.map(({ process }) => process.pid));
    await fillRandomly(first.port, keys, VALUE_BYTES);
    const restart = await secondsOf(() => first.restart('SIGKILL'));
    const cpuBefore = cpu();
    const join = await secondsOf(async () => {
      while (servers.length < 3)
        servers.push(await Kvrocks.start(program, { slaveof: `127.0.0.1 ${first.port}` }));
      for (const { port } of servers) await says(port, /^:1/, 'EXISTS', filledKey(keys - 1));
    });
    addRow('Kvrocks', keys, restart, join, cpu() - cpuBefore);
  } finally {
    for (const server of servers) await server.stop();
  }
}

async function growth(): Promise<void> {
  const { KVROCKS: kvrocks } = process.env;
  report.head(
    'keys',
    'from `kill -9` to service, s',
    'two nodes join, s',
    'MB a second',
    'processor µs for a copy',
  );
  const columns: Map<string, string>[] = [];
  for (const keys of sizes) {
    columns.push(await growRingKV(keys));
    if (kvrocks !== undefined) await growKvrocks(kvrocks, keys);
  }
  report.say('');
  report.head('then, on these three nodes', 'fewest keys', 'most keys');
  for (const chore of columns[0].keys())
    report.row(chore, columns[0].get(chore)!, columns.at(-1)!.get(chore)!);
}

function load(): Promise<void> {
  return copiesUnderLoad(report, sizes[0] / 2, VALUE_BYTES);
}

async function fillForScan(port: number): Promise<void> {
  await fillRandomly(port, SCANNED.many, VALUE_BYTES);
  const client = new Redis(port, '127.0.0.1', { db: 1 });
  await client.mset(Array.from({ length: SCANNED.few }, (_, i) => [filledKey(i), 'v']).flat());
  client.disconnect();
}

/** Returns the times of the first walk and of the best later one: for the large database, then the small. */
async function scanSeconds(port: number): Promise<number[]> {
  const times: number[] = [];
  for (const db of [0, 1]) {
    const client = new Redis(port, '127.0.0.1', { db });
    const once = (): Promise<number> =>
      secondsOf(() => client.scanStream({ count: SCANNED.count }).toArray());
    times.push(await once(), Math.min(await once(), await once()));
    client.disconnect();
  }
  return times;
}

async function scan(): Promise<void> {
  const systems = [await ringkv(3), await redis()] as const;
  const [{ nodes }, peer] = systems;
  try {
    for (const { ports } of systems) await fillForScan(ports[0]);
    // The restart empties the caches.
    for (const node of nodes) await node.process.stop('SIGTERM');
    await Promise.all(nodes.map((node) => node.start()));
    for (const { port } of nodes) await says(port, /^\+OK/, 'SET', filledKey(0), 'v');
    const leader = await leaderOf(nodes);
    const [ours, theirs] = [await scanSeconds(leader.port), await scanSeconds(peer.ports[0])];
    const [many, manyLater, few, fewLater] = ours.map(
      (seconds, i) => `${whole(1000 * seconds)} ms (${(seconds / theirs[i]).toFixed(1)} times Redis)`,
    );
    report.say(`\n\`SCAN\` of ${whole(SCANNED.many)} keys: first ${many}, later ${manyLater}.`);
    report.say(`Of ${whole(SCANNED.few)} keys in another database: first ${few}, later ${fewLater}.`);
  } finally {
    for (const system of systems) await system.stop();
  }
}

async function space(): Promise<void> {
  const system = await ringkv(3);
  const client = new Redis(system.ports[0], '127.0.0.1');
  try {
    await fillRandomly(system.ports[0], 10_000, VALUE_BYTES);
    for (let i = 0; i < REWRITTEN.times; i++) await client.set('long', randomBytes(REWRITTEN.bytes));
    await client.del('long');
    await pause(REWRITTEN.waitMs);
    const infos = await Promise.all(system.nodes.map((node) => node.command('INFO', 'persistence')));
    const most = Math.max(...infos.map((info) => Number(/\ndisk_bytes:(\d+)/.exec(info)![1])));
    report.say(
      `The largest folder, ${REWRITTEN.waitMs / 1000} s after the deletion: ${whole(most / 1e6)} MB.`,
    );
  } finally {
    client.disconnect();
    await system.stop();
  }
}

for (const part of [growth, load, scan, space]) if (new RegExp(options.only).test(part.name)) await part();
if (options.save) report.save('scale');

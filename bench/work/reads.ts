// `npm run bench -- reads`: reads of cached keys on three nodes, by a user whose rights must be checked.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { leaderFirst, leaderOf } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { filledKey } from '../fill.js';
import { benchmark, LOADS, type Load, SCRIPT_LOADS, timed } from '../loads.js';
import {
  CLIENTS,
  type Figures,
  inTurn,
  KEYS,
  mainThreadMicros,
  measure,
  median,
  pairedRatio,
  sizedByTime,
  VALUE_BYTES,
} from '../measure.js';
import { Report, whole } from '../report.js';
import { others, type RingSystem, ringkv, type System } from '../systems.js';
import { readLightly } from './light-client.js';

const command = new Command('npm run bench -- reads')
  .argument('[folders...]', 'built checkouts of 0.14.0 or later')
  .option('--rounds <n>', 'of each load', Number, 5)
  .option('--seconds <n>', 'that a round takes at least', Number, 2)
  .option('--only <pattern>', 'loads whose titles match', '')
  .parse();
const options = command.opts<{ rounds: number; seconds: number; only: string }>();

const KEY = 'key:__rand_int__';
const HASHES = 10_000;
const KEYS_AT_ONCE = 500;
const MOST_TRIES = 3;
const FIELDS = Array.from({ length: 10 }, (_, i) => [`field${i}`, `value of field ${i}`]).flat();
const USER = ['app', 'on', '>secret', '~key:*', '~hash:*', '+@all', '-@dangerous', '+config|get'];

const named = (wanted: string): Load => [...LOADS, ...SCRIPT_LOADS].find(({ title }) => title === wanted)!;

const READ_LOADS: readonly Load[] = [
  ...['GET', 'GET `-P 16`'].map(named),
  timed('GET from a light client', 100_000, readLightly),
  benchmark('HGET', { test: ['HGET', `hash:${KEY}`, 'field5'], keys: HASHES, requests: 100_000 }),
  benchmark('HGETALL of 10 fields', { test: ['HGETALL', `hash:${KEY}`], keys: HASHES, requests: 100_000 }),
  benchmark('MGET of 10 keys', { test: ['MGET', ...Array<string>(10).fill(KEY)], requests: 60_000 }),
  timed('GET on all nodes', 100_000, readEverywhere),
  ...['SET', 'SET, 1 client', 'BullMQ jobs'].map(named),
];

async function readEverywhere(system: System, count: number): Promise<void> {
  const { ports } = system;
  const share = { requests: Math.ceil(count / ports.length), clients: Math.ceil(CLIENTS / ports.length) };
  await Promise.all(ports.map((port) => measure({ ...system, ports: [port] }, { test: 'get', ...share })));
}

async function startBuild(checkout: string): Promise<System> {
  // The lead must not follow the clients that fill the cluster.
  const ring = await ringkv(3, { 'handover-min-writes': '0' }, checkout);
  const name: string = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version;
  return { ...ring, name };
}

/** Kvrocks has no users, and so checks no rights. */
async function prepared(system: System): Promise<System> {
  const connection = await RespConnection.open(system.ports[0], system.host);
  for (let first = 0; first < KEYS; first += KEYS_AT_ONCE) {
    const keys = Array.from({ length: KEYS_AT_ONCE }, (_, i) => filledKey(first + i));
    const hashes = first < HASHES ? keys.map((key) => ['HSET', `hash:${key}`, ...FIELDS]) : [];
    const replies = await connection.pipeline([
      ['MSET', ...keys.flatMap((key) => [key, 'x'.repeat(VALUE_BYTES)])],
      ...hashes,
    ]);
    if (replies.some((reply) => reply.startsWith('-'))) throw new Error(replies.join(''));
  }
  const reply = await connection.command('ACL', 'SETUSER', ...USER);
  connection.close();
  if (system.name.startsWith('kvrocks')) return system;
  if (reply !== '+OK\r\n') throw new Error(reply);
  return { ...system, login: ['--user', 'app', '-a', 'secret'] };
}

type Run = Figures & { busiest: number };

async function play(load: Load, system: System, requests: number): Promise<Run> {
  const before = system.pids.map(mainThreadMicros);
  const figures = await load.run(system, requests);
  return {
    ...figures,
    busiest: Math.max(...system.pids.map((pid, i) => mainThreadMicros(pid) - before[i])) / requests,
  };
}

/** If the lead moves, the clients go through a follower. Such a run is repeated. */
async function playAtLeader(load: Load, system: System | RingSystem, requests: number): Promise<Run> {
  if (!('nodes' in system)) return play(load, system, requests);
  for (let tries = 0; tries < MOST_TRIES; tries++) {
    const nodes = await leaderFirst(system.nodes);
    const run = await play(load, { ...system, ports: nodes.map(({ port }) => port) }, requests);
    if ((await leaderOf(nodes)) === nodes[0]) return run;
    process.stderr.write(`The leader of ${system.name} changed during "${load.title}".\n`);
  }
  throw new Error(`${system.name} keeps no leader`);
}

const started: System[] = [];
try {
  for (const checkout of ['.', ...command.args]) started.push(await startBuild(checkout));
  started.push(...(await others()));
  const systems = await Promise.all(started.map(prepared));
  const report = new Report();
  report.head(
    'load',
    'requests/s',
    ...systems.slice(1).map(({ name }) => `times ${name}`),
    "busiest thread's µs",
  );
  for (const load of READ_LOADS.filter(({ title }) => new RegExp(options.only).test(title))) {
    // A peer is one server that waits for no sync, so its writes are not comparable.
    const able = load.title.includes('GET') ? systems : systems.slice(0, 1 + command.args.length);
    const round = sizedByTime(Math.ceil(load.requests / 20), options.seconds, (system: System, requests) =>
      playAtLeader(load, system, requests),
    );
    // These two rounds compile the code, and find the size of a round.
    await inTurn(able, 2, round);
    const runs = await inTurn(able, options.rounds, round);
    const micros = runs
      .slice(0, 1 + command.args.length)
      .map((all) => whole(median(all.map(({ busiest }) => busiest))));
    report.row(
      load.title,
      whole(median(runs[0].map(({ throughput }) => throughput))),
      ...systems
        .slice(1)
        .map((_, i) =>
          i + 1 < runs.length ? pairedRatio(runs[0], runs[i + 1], 'throughput').toFixed(2) : '',
        ),
      micros.reduce((text, figure) => `${text} (${figure})`),
    );
  }
} finally {
  for (const system of started) await system.stop();
}

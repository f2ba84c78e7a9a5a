// `npm run bench -- steady`: a web application's load. Requests come on a fixed schedule, nine reads to one
// write. A request's time counts from when it was due, so a pause counts for every request that it delays.
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { Redis } from 'ioredis';
import { temporaryFolder } from '../../compat-tests/harness/servers.js';
import { CLIENTS, cpuSeconds, inTurn, median } from '../measure.js';
import { Report } from '../report.js';
import { ringkv, type System, threeRedis } from '../systems.js';
import { CountedBuild } from './counted-build.js';

const KEYS = 50_000;
const KEYS_AT_ONCE = 200;
const VALUE = 'v'.repeat(1000);
const WRITE_SHARE = 0.1;
/** The systems rest this long, and are then measured at rest for as long again. */
const IDLE_MS = 30_000;

const command = new Command('npm run bench -- steady')
  .argument('[folders...]', 'built checkouts of 0.14.0 or later')
  .option('--rate <n>', 'requests a second', Number, 2000)
  .option('--delays <list>', 'ms that are added to each message between nodes', '0,1')
  .option('--rounds <n>', 'of each system', Number, 3)
  .option('--seconds <n>', 'of a round', Number, 10)
  .option('--save', 'write the table into RESULTS.md')
  .parse();
const options = command.opts<{
  rate: number;
  delays: string;
  rounds: number;
  seconds: number;
  save?: true;
}>();

async function fill({ ports }: System): Promise<void> {
  const client = new Redis(ports[0], '127.0.0.1');
  for (let i = 0; i < KEYS; i += KEYS_AT_ONCE)
    await client.mset(Array.from({ length: KEYS_AT_ONCE }, (_, j) => [`web:${i + j}`, VALUE]).flat());
  client.disconnect();
}

/** Returns p50 and p99 of the reads and of the writes in ms, and the processor time of a request in µs. */
async function play({ ports, pids }: System): Promise<number[]> {
  const { rate, seconds } = options;
  const clients = Array.from({ length: CLIENTS }, () => new Redis(ports[0], '127.0.0.1'));
  await Promise.all(clients.map((client) => client.ping()));
  const [reads, writes]: number[][] = [[], []];
  const sent: Promise<unknown>[] = [];
  const cpuBefore = cpuSeconds(pids);
  for (let dueMs = performance.now(); sent.length < rate * seconds; dueMs += 1000 / rate) {
    while (performance.now() < dueMs) await pause(1);
    const [client, key] = [clients[sent.length % CLIENTS], `web:${Math.floor(Math.random() * KEYS)}`];
    const isWrite = Math.random() < WRITE_SHARE;
    const reply = isWrite ? client.set(key, VALUE) : client.get(key);
    sent.push(reply.then(() => (isWrite ? writes : reads).push(performance.now() - dueMs)));
  }
  await Promise.all(sent);
  const cpu = (1e6 * (cpuSeconds(pids) - cpuBefore)) / sent.length;
  for (const client of clients) client.disconnect();
  const at = (times: number[], share: number): number =>
    times.sort((a, b) => a - b)[Math.floor((times.length - 1) * share)];
  return [at(reads, 0.5), at(reads, 0.99), at(writes, 0.5), at(writes, 0.99), cpu];
}

const folder = temporaryFolder();
const systems: System[] = [];
try {
  for (const checkout of ['.', ...command.args])
    for (const delay of options.delays.split(',').map(Number)) {
      const build = new CountedBuild(checkout, join(folder.path, String(systems.length)), delay);
      const name = `three nodes${checkout === '.' ? '' : ` of ${checkout}`}${delay ? `, ${delay} ms apart` : ''}`;
      systems.push({ ...(await ringkv(3, { sharding: 'no' }, build.folder)), name });
    }
  systems.push(await threeRedis());
  for (const system of systems) await fill(system);
  // In this round the code is compiled, and the lead comes to the clients.
  await inTurn(systems, 1, play);
  const results = await inTurn(systems, options.rounds, play);
  await pause(IDLE_MS);
  const before = systems.map(({ pids }) => cpuSeconds(pids));
  await pause(IDLE_MS);
  const idle = systems.map(({ pids }, i) => ((cpuSeconds(pids) - before[i]) * 60_000) / IDLE_MS);
  const report = new Report();
  report.head('ms', 'GET p50', 'GET p99', 'SET p50', 'SET p99', 'processor µs', 'idle: processor s a minute');
  for (const [i, runs] of results.entries())
    report.row(
      systems[i].name,
      ...runs[0].map((_, at) => median(runs.map((run) => run[at])).toFixed(1)),
      idle[i].toFixed(1),
    );
  if (options.save) report.save('steady');
} finally {
  for (const system of systems) await system.stop();
  folder.remove();
}

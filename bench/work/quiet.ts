// `npm run bench -- quiet`: a small application's load on servers that have just started. One client sends a
// few requests a second, one after the other, so nothing is batched and little code is compiled. All systems
// run at the same time, so that they share the machine's noise.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { Redis } from 'ioredis';
import { Report } from '../report.js';
import { ringkv, type System, threeRedis } from '../systems.js';

const USERS = 50;
const VALUE = 'v'.repeat(100);
/** The time between the load and the measurement at rest. */
const SETTLE_MS = 15_000;

type Request = readonly [kind: 'read' | 'write', send: (client: Redis, user: number) => Promise<unknown>];

const VISIT: readonly Request[] = [
  ['read', (client, user) => client.get(`session:${user}`)],
  ['write', (client, user) => client.set(`session:${user}`, VALUE, 'EX', 3600)],
  ['read', (client, user) => client.hgetall(`user:${user}`)],
  ['write', (client, user) => client.hincrby(`user:${user}`, 'visits', 1)],
  ['read', (client, user) => client.sismember('banned', user)],
  ['read', (client) => client.zrevrange('online', 0, 9)],
  ['write', (client, user) => client.zadd('online', Date.now(), user)],
  ['read', (client, user) => client.hget(`user:${user}`, 'visits')],
  ['read', (client, user) => client.mget(`session:${user}`, 'session:0')],
  ['read', (client, user) => client.ttl(`session:${user}`)],
];

const command = new Command('npm run bench -- quiet')
  .argument('[folders...]', 'built checkouts of 0.14.0 or later')
  .option('--rate <n>', 'requests a second', Number, 20)
  .option('--seconds <n>', 'of the load, and of the measurement at rest', Number, 60)
  .parse();
const { rate, seconds } = command.opts<{ rate: number; seconds: number }>();

/** The processor time of all threads. The ticks of `cpuSeconds` are too coarse for an idle process. */
function processorMs({ pids }: System): number {
  return pids
    .flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((task) => `/proc/${pid}/task/${task}/schedstat`))
    .reduce((sum, path) => sum + Number.parseInt(readFileSync(path, 'latin1'), 10) / 1e6, 0);
}

function p50AndP99(times: number[]): number[] {
  times.sort((a, b) => a - b);
  return [0.5, 0.99].map((share) => times[Math.floor((times.length - 1) * share)]);
}

/**
 * Returns p50 and p99 of the reads and of the writes, and the processor time of a request, in ms. Requests
 * are sent `phase` of their interval late, so that the systems do not compete for a processor.
 */
async function play(system: System, phase: number): Promise<number[]> {
  // Visits go to each node in turn, as through a balancer, so it does not matter which node leads.
  const clients = system.ports.map((port) => new Redis(port, '127.0.0.1'));
  const times: Record<Request[0], number[]> = { read: [], write: [] };
  const count = rate * seconds;
  const [beganMs, usedMs] = [performance.now(), processorMs(system)];
  try {
    await Promise.all(clients.map((client) => client.ping()));
    for (let i = 0; i < count; i++) {
      await pause(Math.max(0, beganMs + ((i + phase) * 1000) / rate - performance.now()));
      const [kind, send] = VISIT[i % VISIT.length];
      const visit = Math.floor(i / VISIT.length);
      const sentMs = performance.now();
      await send(clients[visit % clients.length], visit % USERS);
      times[kind].push(performance.now() - sentMs);
    }
  } finally {
    for (const client of clients) client.disconnect();
  }
  return [...p50AndP99(times.read), ...p50AndP99(times.write), (processorMs(system) - usedMs) / count];
}

/** Returns the processor seconds a minute. */
async function rest(system: System): Promise<number> {
  await pause(SETTLE_MS);
  const usedMs = processorMs(system);
  await pause(1000 * seconds);
  return ((processorMs(system) - usedMs) / 1000) * (60 / seconds);
}

const systems: System[] = [];
try {
  for (const checkout of ['.', ...command.args]) {
    const name = checkout === '.' ? 'three nodes' : `three nodes of ${checkout}`;
    systems.push({ ...(await ringkv(3, { sharding: 'no' }, checkout)), name });
  }
  systems.push(await threeRedis());
  const loaded = await Promise.all(systems.map((system, i) => play(system, i / systems.length)));
  const idle = await Promise.all(systems.map(rest));
  const report = new Report();
  report.head(
    'ms',
    'read p50',
    'read p99',
    'write p50',
    'write p99',
    'processor',
    'idle: processor s a minute',
  );
  for (const [i, { name }] of systems.entries())
    report.row(name, ...[...loaded[i], idle[i]].map((figure) => figure.toFixed(1)));
} finally {
  for (const system of systems) await system.stop();
}

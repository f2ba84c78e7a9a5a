import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import type { TestProcess } from '../../compat-tests/harness/process.js';
import { RedisServer } from '../../compat-tests/harness/servers.js';
import { cpuSeconds, residentMB } from '../measure.js';
import { ringkvNamed } from '../systems.js';
import type { Met } from './bystander.js';
import { RawClient } from './raw-client.js';
import { type Work, worksOn } from './work.js';

const HELP = `npm run bench -- many [--keys 1000000] [--systems redis,1-everysec,1,3] [--only MGET,KEYS]
One client does things with very many keys at once: how long it takes beside redis-server, the processor time of all its
servers, the slowest SET of another client meanwhile, whether a node was suspected, and the most memory that a node took.`;

interface Server {
  readonly name: string;
  readonly ports: readonly number[];
  readonly processes: readonly TestProcess[];
  stop(): Promise<void>;
}

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    systems: { type: 'string', default: 'redis,1-everysec,1,3' },
    only: { type: 'string', default: '' },
    help: { type: 'boolean', default: false },
  },
});

if (options.help) process.stdout.write(`${HELP}\n`);
else await main(worksOn(Number(options.keys)), options.systems.split(','));

async function main(works: readonly Work[], systems: readonly string[]): Promise<void> {
  const redisMs = new Map<string, number>();
  say([
    'work',
    'system',
    'ms',
    'of redis',
    'CPU ms',
    'slowest SET beside it, ms',
    'suspected',
    'most memory, MB',
    '',
  ]);
  say(Array.from({ length: 9 }, () => '---'));
  for (const system of systems) {
    const server = await start(system);
    try {
      await runAll(server, works, redisMs);
    } finally {
      await server.stop();
    }
  }
}

async function start(system: string): Promise<Server> {
  if (system === 'redis') {
    const server = await RedisServer.start('--appendonly', 'yes', '--appendfsync', 'everysec');
    return { name: 'redis', ports: [server.port], processes: [server.process], stop: () => server.stop() };
  }
  const ring = await ringkvNamed(system);
  return { ...ring, processes: ring.nodes.map(({ process: one }) => one) };
}

async function runAll(server: Server, works: readonly Work[], redisMs: Map<string, number>): Promise<void> {
  const bystander = new Worker(new URL('./bystander.js', import.meta.url), { workerData: server.ports });
  for (const work of works) {
    if (options.only !== '' && !options.only.split(',').includes(work.name)) continue;
    await ask(bystander);
    for (const { pid } of server.processes) forgetPeak(pid);
    const before = suspicions(server);
    const pids = server.processes.map(({ pid }) => pid);
    const cpuBefore = cpuSeconds(pids);
    const { ms, error } = await attempt(server.ports[0], work);
    const { slowest, errors, lastError } = await ask(bystander);
    if (server.name === 'redis') redisMs.set(work.name, ms);
    const ofRedis = ms / (redisMs.get(work.name) ?? Number.NaN);
    say([
      work.name,
      server.name,
      ms.toFixed(0),
      Number.isNaN(ofRedis) ? '' : ofRedis.toFixed(1),
      ((cpuSeconds(pids) - cpuBefore) * 1000).toFixed(0),
      slowest.toFixed(0),
      suspicions(server) - before,
      Math.max(...server.processes.map(({ pid }) => residentMB(pid, 'VmHWM'))).toFixed(0),
      [error, errors > 0 ? `${errors} SETs beside it failed: ${lastError}` : ''].join(' ').trim(),
    ]);
  }
  await bystander.terminate();
}

async function attempt(port: number, work: Work): Promise<{ readonly ms: number; readonly error: string }> {
  const client = await RawClient.open(port);
  try {
    return { ms: await work.run(client), error: '' };
  } catch (error) {
    return { ms: Number.NaN, error: (error as Error).message };
  } finally {
    client.close();
  }
}

async function ask(bystander: Worker): Promise<Met> {
  bystander.postMessage('');
  const [met] = await once(bystander, 'message');
  return met;
}

/** Lines of the nodes' logs that say so. */
function suspicions({ processes }: Server): number {
  return processes.reduce(
    (sum, { output }) => sum + (output.match(/member is (suspect|down)/g) ?? []).length,
    0,
  );
}

/** Linux counts the peak of a process anew (proc(5), `clear_refs`). */
function forgetPeak(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

function say(cells: readonly (string | number)[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

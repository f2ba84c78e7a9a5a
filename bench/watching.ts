import { get } from 'node:http';
import { availableParallelism } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import type { RespConnection } from '../compat-tests/harness/connection.js';
import { TestProcess } from '../compat-tests/harness/process.js';
import { fill } from './fill.js';
import { cpuSeconds, KEYS, residentMB, VALUE_BYTES } from './measure.js';
import { table, whole } from './report.js';
import { type RingSystem, ringkv } from './systems.js';

const LEAST_SHARE = 0.97;
const NODES = 3;
/**
 * Long enough for a look to be over, and two of them for `/cluster` to be worked out anew. No part of a
 * second, so that timers hit all alike.
 */
const SLICE_MS = 270;

/** What a cluster has done in a short while. */
interface Slice {
  readonly requests: number;
  readonly ms: number;
}

/** The truth is within `error` of `mean`, 19 times of 20. */
interface Estimate {
  readonly mean: number;
  readonly error: number;
}

/** 50 clients that go on until they are stopped. */
class Load {
  private readonly clients: TestProcess;

  constructor(
    { ports }: RingSystem,
    test: string,
    private readonly counter: RespConnection,
  ) {
    const flags = { p: ports[0], t: test, n: 2e9, c: 50, r: KEYS, d: VALUE_BYTES };
    const args = Object.entries(flags).flatMap(([name, value]) => [`-${name}`, String(value)]);
    this.clients = new TestProcess('redis-benchmark', [...args, '-q']);
  }

  async slice(meanwhile?: Promise<unknown>): Promise<Slice> {
    const [before, from] = [await this.served(), performance.now()];
    await Promise.all([pause(SLICE_MS), meanwhile]);
    return { requests: (await this.served()) - before, ms: performance.now() - from };
  }

  signal(name: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    this.clients.signal(name);
  }

  private async served(): Promise<number> {
    if (!this.clients.running)
      throw new Error(`redis-benchmark has ended: ${this.clients.output.slice(-300)}`);
    return Number(/total_commands_processed:(\d+)/.exec(await this.counter.command('INFO', 'stats'))![1]);
  }
}

/**
 * What Prometheus and an open page ask for in a second. Not by `fetch`, which would take more of the machine
 * than the nodes need to answer.
 */
function look(urls: readonly string[]): Promise<unknown> {
  const ask = (url: string): Promise<void> =>
    new Promise((resolve, reject) => {
      get(url, (answer) => {
        if (answer.statusCode !== 200) reject(new Error(`${url} answers ${answer.statusCode}`));
        answer.resume().on('end', resolve);
      }).on('error', reject);
    });
  return Promise.all([...urls.map((url) => `${url}/metrics`), `${urls[0]}/cluster`].map(ask));
}

/**
 * Lets two kinds of slices take turns. `lost`: of the second kind's time, what its fewer requests are worth,
 * ms a slice.
 */
async function alternate(seconds: number, first: () => Promise<Slice>, second: () => Promise<Slice>) {
  const pairs: (readonly [Slice, Slice])[] = [];
  const until = performance.now() + seconds * 1000;
  while (performance.now() < until || pairs.length < 2) pairs.push([await first(), await second()]);
  const perMs = mean(pairs.map(([one]) => one.requests)) / mean(pairs.map(([one]) => one.ms));
  const losses = pairs.map(([one, other]) => other.ms - one.ms - (other.requests - one.requests) / perMs);
  const lost = mean(losses);
  const error = 2 * Math.sqrt(mean(losses.map((one) => (one - lost) ** 2)) / (losses.length - 1));
  return { perSecond: perMs * 1000, sliceMs: mean(pairs.map(([, other]) => other.ms)), lost, error };
}

const mean = (values: readonly number[]): number => values.reduce((sum, one) => sum + one) / values.length;

/** The share of the nodes' processors that an open port takes while nobody asks. */
async function portCost(bare: RingSystem, watched: RingSystem, seconds: number): Promise<number> {
  const more = (): number => cpuSeconds(watched.pids) - cpuSeconds(bare.pids);
  const before = more();
  await pause(seconds * 1000);
  return Math.max(0, more() - before) / seconds / Math.min(NODES, availableParallelism());
}

/** One cluster against the other. The watched one is looked at once for each second that it works. */
async function sideBySide([bare, seen]: readonly Load[], urls: readonly string[], seconds: number) {
  let dueMs = 0;
  const turn = async (load: Load, other: Load): Promise<Slice> => {
    other.signal('SIGSTOP');
    load.signal('SIGCONT');
    const isDue = load === seen && dueMs <= 0;
    const slice = await load.slice(isDue ? look(urls) : undefined);
    if (load === seen) dueMs += (isDue ? 1000 : 0) - slice.ms;
    return slice;
  };
  const { lost, error, sliceMs } = await alternate(
    seconds,
    () => turn(bare, seen),
    () => turn(seen, bare),
  );
  return { mean: 1 - lost / sliceMs, error: error / sliceMs };
}

const shown = ({ mean, error }: Estimate, digits: number): string =>
  `${mean.toFixed(digits)} ± ${error.toFixed(digits)}`;

function verdict({ mean, error }: Estimate): string {
  return mean - error >= LEAST_SHARE ? 'met' : mean + error < LEAST_SHARE ? 'missed' : 'needs more --seconds';
}

const { seconds } = new Command('npm run bench -- watching')
  .description(
    'What it costs that three nodes are watched: /metrics of each and /cluster are asked for once a second, as Prometheus and an open page would do.',
  )
  .option('--seconds <n>', 'of measuring, in all', Number, 200)
  .parse()
  .opts<{ seconds: number }>();

const systems = [await ringkv(NODES), await ringkv(NODES, { 'http-port': '0' })];
const [bare, watched] = systems;
let loads: Load[] = [];
try {
  const urls = await Promise.all(watched.nodes.map((node) => node.httpUrl()));
  const counters = await Promise.all(systems.map(({ nodes }) => nodes[0].connect()));
  const moreMB = mean(watched.pids.map((pid, i) => residentMB(pid) - residentMB(bare.pids[i])));
  // Until what a start brings with it is over.
  await pause(seconds * 25);
  const port = await portCost(bare, watched, seconds * 0.1);
  for (const { ports } of systems) await fill(ports[0], KEYS);
  const rows: string[][] = [];
  for (const test of ['set', 'get']) {
    loads = systems.map((system, i) => new Load(system, test, counters[i]));
    const [, seen] = loads;
    // To warm up.
    await sideBySide(loads, urls, seconds * 0.025);
    const check = await sideBySide(loads, urls, seconds * 0.15);
    const { perSecond, lost, error } = await alternate(
      seconds * 0.25,
      () => seen.slice(),
      () => seen.slice(look(urls)),
    );
    for (const load of loads) load.signal('SIGKILL');
    const share = { mean: 1 - port - lost / 1000, error: error / 1000 };
    const figures = [shown({ mean: lost, error }, 1), shown(share, 3), verdict(share), shown(check, 2)];
    rows.push([test.toUpperCase(), whole(perSecond), ...figures]);
  }
  const head = [
    '',
    'requests/s',
    'a look costs, ms',
    'share',
    `mark ${LEAST_SHARE}`,
    'beside a cluster without',
  ];
  console.log(table(head, rows));
  console.log(`
A look is switched on and off in slices of ${SLICE_MS} ms on one cluster. The share is what is left of a second after one
look and after the open port, which takes ${(port * 100).toFixed(1)} % of the processors, and ${whole(moreMB)} MB a node.
The last column is a rough check: two clusters differ by chance, beyond what its ± tells.`);
} finally {
  for (const load of loads) load.signal('SIGKILL');
  for (const system of systems) await system.stop();
}

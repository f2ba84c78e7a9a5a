import { Command } from 'commander';
import { fill } from './fill.js';
import { inTurn, KEYS, measure, medianFigures, pairedRatio, residentMB } from './measure.js';
import { say, whole } from './report.js';
import { type Fact, factTable } from './speed-table.js';
import { type RingSystem, ringkv } from './systems.js';

const MANY_KEYS = 5_000_000;
const LIMIT_MB = 384;
const LIMITED = { 'memory-limit': `${LIMIT_MB}mb` };
const LONG_VALUE_BYTES = 4000;
/** A thousand pushes and pops a second for an hour, as fast as they go; so many jobs wait all the time. */
const JOBS = 3_600_000;
const WAITING_JOBS = 10_000;

const PARTS = { keys, beyond, limit, queue };
const DESCRIPTION = `What data beyond the caches costs, and whether nodes keep within memory-limit.
The limit is ${LIMIT_MB} MB, except in the part keys.
The part limit has three nodes, the others one. Rates have 50 clients.
Values compress well and the system caches the files: no slow disk is measured.`;

const options = new Command('npm run bench -- memory')
  .description(DESCRIPTION)
  .option('--only <list>', `of ${Object.keys(PARTS)}`)
  .parse()
  .opts<{ only?: string }>();

const facts: Fact[] = [];
const running: RingSystem[] = [];
for (const [name, part] of Object.entries(PARTS)) {
  try {
    if (options.only?.split(',').includes(name) ?? true) await part();
  } finally {
    for (const system of running.splice(0)) await system.stop();
  }
}
say(`\n${factTable(facts)}`);

async function keys(): Promise<void> {
  const sizes = [
    { system: await start(1), keys: KEYS },
    { system: await start(1), keys: MANY_KEYS },
  ];
  for (const { system, keys } of sizes) await fill(system.ports[0], keys);
  for (const test of ['get', 'set'] as const) {
    const [few, many] = await inTurn(sizes, 5, ({ system, keys }) =>
      measure(system, { test, keys, requests: 60_000 }),
    );
    const ratio = pairedRatio(many, few, 'throughput');
    const result = `${whole(medianFigures(many).throughput)}/s, ${ratio.toFixed(2)} of the rate with ${whole(KEYS)}`;
    tell(`${test.toUpperCase()} among ${whole(MANY_KEYS)} keys`, result);
  }
  tell('most memory of that node, without a limit', `${whole(peakOf(sizes[1].system))} MB`);
}

async function beyond(): Promise<void> {
  const system = await start(1, LIMITED);
  const keys = Math.ceil((10 * LIMIT_MB * 2 ** 20) / LONG_VALUE_BYTES);
  await fill(system.ports[0], keys, undefined, LONG_VALUE_BYTES);
  for (const test of ['get', 'set'] as const) {
    const { throughput, p99 } = await measure(system, {
      test,
      keys,
      requests: 50_000,
      bytes: LONG_VALUE_BYTES,
    });
    const what = `${test.toUpperCase()} of 4 KB, data ten times \`memory-limit\``;
    tell(what, `${whole(throughput)}/s, p99 ${p99.toFixed(1)} ms`);
  }
  tellPeak('that node', system);
}

async function limit(): Promise<void> {
  const system = await start(3, LIMITED);
  await measure(system, { test: 'set', keys: 2e9, clients: 200, pipeline: 16, requests: 500_000 });
  tellPeak('three nodes, 200 clients that pipeline SETs of new keys', system);
}

async function queue(): Promise<void> {
  const system = await start(1, LIMITED);
  const connection = await system.nodes[0].connect();
  await connection.command(
    'RPUSH',
    'jobs',
    ...Array.from({ length: WAITING_JOBS }, (_, i) => `${i}`.padEnd(100)),
  );
  const quarters: string[] = [];
  for (let quarter = 0; quarter < 4; quarter++) {
    await measure(system, {
      test: ['LMOVE', 'jobs', 'jobs', 'LEFT', 'RIGHT'],
      pipeline: 16,
      requests: JOBS / 4,
    });
    const [, bytes] = /disk_bytes:(\d+)/.exec(await connection.command('INFO', 'everything'))!;
    quarters.push(`${whole(Number(bytes) / 2 ** 20)} and ${whole(residentMB(system.pids[0]))}`);
  }
  connection.close();
  tell(
    `MB of disk and memory after each quarter of ${whole(JOBS)} pushes and pops of one queue`,
    quarters.join('; '),
  );
}

async function start(nodes: number, settings: Record<string, string> = {}): Promise<RingSystem> {
  running.push(await ringkv(nodes, settings));
  return running.at(-1)!;
}

function peakOf({ pids }: RingSystem): number {
  return Math.max(...pids.map((pid) => residentMB(pid, 'VmHWM')));
}

function tellPeak(whose: string, system: RingSystem): void {
  tell(`most memory of ${whose}`, `${whole(peakOf(system))} MB`);
}

function tell(what: string, result: string): void {
  facts.push([what, result]);
  console.log(`${what}: ${result}`);
}

import { Command } from 'commander';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { fill, filledKey } from '../fill.js';
import { UNKNOWN_KEYS } from '../loads.js';
import { inTurn, measure, pairedRatio, VALUE_BYTES } from '../measure.js';
import { say, table, whole } from '../report.js';
import { redis, ringkv, type System } from '../systems.js';
import { churn } from './churn.js';
import { type Hits, playZipf } from './zipf.js';

const MB = 2 ** 20;
const KEY_BYTES = filledKey(0).length + VALUE_BYTES;
const HITS_BOUND = 2 * MB;
const RATE_BOUND = 8 * MB;
const LRU = 'allkeys-lru';

const PARTS: Readonly<Record<string, readonly [title: string, run: (nodes: number) => Promise<string>]>> = {
  lru: ['LRU hit rate (Redis)', (nodes) => hitRates(nodes, LRU)],
  lfu: ['LFU', (nodes) => hitRates(nodes, 'allkeys-lfu')],
  rate: ['evicting `SET` to plain: rate, CPU', rate],
  folder: ['folder to bound: end, peak', folder],
};

const DESCRIPTION = `Hit rates beside Redis, the cost of evicting, and the size of the data folder.
Reads follow Zipf's law (0.99) over keys of ten times the bound.
Redis keeps as many keys as RingKV. The rate is that of SETs of new keys.
The folder is the largest while 20 times the bound is written in random values.`;

const options = new Command('npm run bench -- cache')
  .description(DESCRIPTION)
  .option('--only <list>', `of ${Object.keys(PARTS)}`)
  .option('--nodes <list>', 'sizes of the clusters', '1,3')
  .option('--bound <mb>', '`maxmemory` while the folder is watched', Number, 256)
  .option('--value <bytes>', 'of a value while the folder is watched', Number, 4000)
  .parse()
  .opts<{ only?: string; nodes: string; bound: number; value: number }>();

const parts = Object.entries(PARTS).filter(([name]) => options.only?.split(',').includes(name) ?? true);
const running: System[] = [];
const rows: string[][] = [];
for (const nodes of options.nodes.split(',')) {
  const row = [nodes];
  for (const [, [title, run]] of parts) {
    try {
      row.push(await run(Number(nodes)));
      say(`${nodes} nodes, ${title}: ${row.at(-1)}`);
    } finally {
      for (const system of running.splice(0)) await system.stop();
    }
  }
  rows.push(row);
}
say(table(['nodes', ...parts.map(([, [title]]) => title)], rows));

async function hitRates(nodes: number, policy: string): Promise<string> {
  const keys = Math.ceil((10 * HITS_BOUND) / KEY_BYTES);
  const ours = await playZipf(await started(ringkv(nodes, cache(HITS_BOUND, policy))), keys);
  const theirs = await redisHits(policy, keys, ours.kept);
  say(`keys kept of ${whole(keys)}: ${whole(ours.kept)}, Redis ${whole(theirs.kept)}`);
  return `${ours.rate.toFixed(3)} (${theirs.rate.toFixed(3)})`;
}

/** Redis counts its overhead against `maxmemory`. So its bound is corrected until it keeps as many keys. */
async function redisHits(policy: string, keys: number, kept: number): Promise<Hits> {
  const peer = await started(redis(process.env.NEWEST_REDIS));
  const connection = await RespConnection.open(peer.ports[0]);
  const empty = await connection.figure('used_memory', 'memory');
  await connection.command('CONFIG', 'SET', 'appendonly', 'no', 'maxmemory-policy', policy);
  let bytes = 2 * kept * KEY_BYTES;
  for (let tries = 1; ; tries++) {
    await connection.command('FLUSHALL');
    await connection.command('CONFIG', 'SET', 'maxmemory', String(Math.round(empty + bytes)));
    const hits = await playZipf(peer, keys);
    bytes *= kept / hits.kept;
    if (Math.abs(hits.kept / kept - 1) > 0.01 && tries < 5) continue;
    connection.close();
    return hits;
  }
}

async function rate(nodes: number): Promise<string> {
  const systems = [await started(ringkv(nodes, cache(RATE_BOUND, LRU))), await started(ringkv(nodes))];
  for (const { ports } of systems) await fill(ports[0], Math.ceil((2 * RATE_BOUND) / KEY_BYTES));
  const requests = Math.ceil(120_000 / nodes);
  const [evicting, plain] = await inTurn(systems, 3, (system) =>
    measure(system, { test: 'set', keys: UNKNOWN_KEYS, requests }),
  );
  return (['throughput', 'cpu'] as const)
    .map((field) => pairedRatio(evicting, plain, field).toFixed(2))
    .join(', ');
}

async function folder(nodes: number): Promise<string> {
  const bound = options.bound * MB;
  // The size is measured, not the speed: a busy machine must not end the run.
  const settings = cache(bound, LRU);
  const { last, most } = await churn(await started(ringkv(nodes, settings)), 20 * bound, options.value);
  return [last, most].map((bytes) => (bytes / bound).toFixed(1)).join(', ');
}

function cache(bound: number, policy: string): Record<string, string> {
  return { maxmemory: String(bound), 'maxmemory-policy': policy };
}

async function started<S extends System>(starting: Promise<S>): Promise<S> {
  const system = await starting;
  running.push(system);
  return system;
}

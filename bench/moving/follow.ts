import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { RespConnection } from '../../compat-tests/harness/connection.js';
import { Move } from '../../compat-tests/harness/move.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import { RedisServer, RingCluster } from '../../compat-tests/harness/servers.js';
import { cpuSeconds, VALUE_BYTES } from '../measure.js';
import { Report, say, table, whole } from '../report.js';

const HELP = `npm run bench -- follow [--rate 5000] [--seconds 20] [--dynamo]
Follows a Redis that takes SET, INCR, LPUSH and HSET on 100,000 keys into three nodes, and switches. The lag is the time from a write to
Redis until another node than the importer's shows it.
--dynamo (or --sharded): in Dynamo mode.`;

const KEYS = 100_000;
const TICK_MS = 10;
const VALUE = 'x'.repeat(VALUE_BYTES);

const { values: options } = parseArgs({
  options: {
    rate: { type: 'string', default: '5000' },
    seconds: { type: 'string', default: '20' },
    dynamo: { type: 'boolean', default: false },
    sharded: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const isDynamo = options.dynamo || options.sharded;

if (options.help) say(HELP);
else await main(Number(options.rate), Number(options.seconds));

async function main(rate: number, seconds: number): Promise<void> {
  const redis = await RedisServer.start('--repl-diskless-sync-delay', '0');
  const cluster = await RingCluster.start(3, { sharding: isDynamo ? 'dynamo' : 'auto' });
  const move = Move.of(redis, cluster.nodes[0]);
  try {
    const importer = await move.follow();
    const [source, watched] = [await redis.connect(), await cluster.nodes[1].connect()];
    const cpu = (): number[] => [
      cpuSeconds(cluster.nodes.map(({ process }) => process.pid)),
      cpuSeconds([importer.pid]),
    ];
    const before = cpu();
    const ticks = (seconds * 1000) / TICK_MS;
    const sentAt: number[] = [];
    const [, lags] = await Promise.all([write(source, rate, ticks, sentAt), watch(watched, ticks, sentAt)]);
    const costs = cpu().map((used, i) => whole((1e6 * (used - before[i])) / (rate * seconds)));
    const switching = move.start('switch');
    await switching.says(/writes are paused/);
    const pausedAt = performance.now();
    await switching.says(/switch now/);
    const lagAt = (share: number): string => whole(lags[Math.ceil(share * lags.length) - 1]);
    const reached = (rate * seconds * 1000) / (sentAt.at(-1)! - sentAt[0] + TICK_MS);
    const report = new Report();
    report.say(
      table(
        [
          'writes/s',
          'lag, median ms',
          '99%',
          'most',
          'CPU µs/write, nodes',
          'importer',
          'pause until "switch now", ms',
        ],
        [[whole(reached), lagAt(0.5), lagAt(0.99), lagAt(1), ...costs, whole(performance.now() - pausedAt)]],
      ),
    );
    for (const link of [source, watched]) link.close();
  } finally {
    await Promise.all([move.stop(), redis.stop(), cluster.stop()]);
  }
}

/** Each tick's writes end with its number. */
async function write(source: RespConnection, rate: number, ticks: number, sentAt: number[]): Promise<void> {
  const startedAt = performance.now();
  for (let tick = 0; tick < ticks; tick++) {
    await pause(Math.max(0, startedAt + tick * TICK_MS - performance.now()));
    const writes = Array.from({ length: (rate * TICK_MS) / 1000 - 1 }, () =>
      someWrite(Math.floor(Math.random() * KEYS)),
    );
    sentAt.push(performance.now());
    await source.pipeline([...writes, ['SET', 'tick', String(tick)]]);
  }
}

function someWrite(key: number): string[] {
  const writes = [
    ['SET', `string:${key}`, VALUE],
    ['INCR', `count:${key}`],
    ['LPUSH', `list:${key}`, VALUE],
    ['HSET', `hash:${key}`, 'field', VALUE],
  ];
  return writes[key % writes.length];
}

/** The lag of each tick, ms, in rising order. */
async function watch(node: RespConnection, ticks: number, sentAt: readonly number[]): Promise<number[]> {
  const lags: number[] = [];
  while (lags.length < ticks) {
    await pause(TICK_MS);
    const seen = Number(parseReply(await node.command('GET', 'tick')) ?? -1);
    while (lags.length <= seen) lags.push(performance.now() - sentAt[lags.length]);
  }
  return lags.sort((a, b) => a - b);
}

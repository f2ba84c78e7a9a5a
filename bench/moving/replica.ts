// `npm run bench -- replica`: what a Redis replica costs three nodes, and how far it lags.
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { leaderFirst } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { RedisServer } from '../../compat-tests/harness/servers.js';
import { becomes } from '../../compat-tests/harness/waiting.js';
import { inTurn, KEYS, measure, median, sizedByTime, VALUE_BYTES } from '../measure.js';
import { addJobs, doJobs } from '../queue-rate.js';
import { Report, whole } from '../report.js';
import { ringkv, type System } from '../systems.js';

const LIMIT_MS = 600_000;
const ROUND_SECONDS = 2;
const LAG_MS = 5000;
/** The steady load is sent in a burst after each such time. */
const BURST_MS = 10;

const options = new Command('npm run bench -- replica')
  .option('--requests <n>', 'SETs of the first round', Number, 20_000)
  .option('--jobs <n>', 'BullMQ jobs of the first round', Number, 1000)
  .option('--rounds <n>', `of ${ROUND_SECONDS} s, after two for warming up`, Number, 5)
  .option('--shards', 'give the nodes shards; implies --dry')
  .option('--dry', 'do not write the table into RESULTS.md')
  .parse()
  .opts<Record<'requests' | 'jobs' | 'rounds', number> & { dry?: true; shards?: true }>();

async function threeNodes(): Promise<System> {
  if (options.shards) return ringkv(3, { sharding: 'consensus' });
  const system = await ringkv(3);
  return { ...system, ports: (await leaderFirst(system.nodes)).map(({ port }) => port) };
}

async function sets(system: System, requests: number): Promise<number> {
  return (await measure(system, { test: 'set', requests })).throughput;
}

async function jobs(system: System, count: number): Promise<number> {
  const added = await addJobs(system, '{queue}', count, LIMIT_MS);
  const done = await doJobs(system, '{queue}', count, LIMIT_MS);
  return 1 / (1 / added.rate + 1 / done.rate);
}

/** Returns the sorted times from the reply to a write until the replica shows it, under a steady load. */
async function lagsAt(rate: number, { ports: [port] }: System, replica: RedisServer): Promise<number[]> {
  const connections = await Promise.all([port, port, replica.port].map((one) => RespConnection.open(one)));
  const [loader, writer, reader] = connections;
  const [began, lags, replies] = [performance.now(), [] as number[], [] as Promise<unknown>[]];
  const set = (): string[] => ['SET', `steady:${Math.floor(Math.random() * KEYS)}`, 'x'.repeat(VALUE_BYTES)];
  let sent = 0;
  const timer = setInterval(() => {
    const length = Math.floor(((performance.now() - began) * rate) / 1000) - sent;
    sent += length;
    replies.push(loader.pipeline(Array.from({ length }, set)));
  }, BURST_MS);
  while (performance.now() - began < LAG_MS) {
    const probe = `probe:${lags.length}`;
    await writer.command('SET', probe, '1');
    const acknowledged = performance.now();
    while ((await reader.command('EXISTS', probe)) === ':0\r\n') await pause(2);
    lags.push(performance.now() - acknowledged);
  }
  clearInterval(timer);
  await Promise.all(replies);
  for (const connection of connections) connection.close();
  return lags.sort((a, b) => a - b);
}

const report = new Report();
const [plain, followed] = [await threeNodes(), await threeNodes()];
const replica = await RedisServer.start('--replicaof', '127.0.0.1', String(followed.ports[0]));

/** Reports both rates, and returns the one with a replica. */
async function compare(
  title: string,
  firstCount: number,
  rateOf: (system: System, count: number) => Promise<number>,
): Promise<number> {
  const play = sizedByTime(firstCount, ROUND_SECONDS, async (system: System, count) => ({
    throughput: await rateOf(system, count),
  }));
  await inTurn([plain, followed], 2, play);
  const rounds = await inTurn([plain, followed], options.rounds, play);
  const [without, withOne] = rounds.map((runs) => runs.map(({ throughput }) => throughput));
  const share = median(withOne.map((rate, round) => rate / without[round]));
  report.row(title, `${whole(median(withOne))} a second, ${share.toFixed(2)} of the rate without a replica`);
  return median(withOne);
}

try {
  await becomes(replica, ['INFO', 'replication'], /master_link_status:up/);
  report.head('three nodes and a Redis replica', 'result');
  const half = (await compare('SET', options.requests, sets)) / 2;
  const lags = await lagsAt(half, followed, replica);
  const high = lags[Math.floor(0.99 * lags.length)];
  report.row(
    `the lag at ${whole(half)} SETs a second`,
    `median ${whole(median(lags))} ms, p99 ${whole(high)} ms`,
  );
  await compare('BullMQ jobs, added and done', options.jobs, jobs);
  if (!/sync_full:1\r/.test(await RespConnection.once(followed.ports[0], ['INFO', 'stats'])))
    throw new Error('the replica has copied anew during the run');
  if (!options.dry && !options.shards) report.save('replica');
} finally {
  await Promise.all([plain, followed, replica].map((one) => one.stop()));
}

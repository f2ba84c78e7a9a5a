// `npm run bench -- listings`: the processor time of KEYS and of a whole SCAN, on three nodes that have
// restarted and on one Redis. The keys have the names of LangGraph's checkpoints.
import { readdirSync, readFileSync } from 'node:fs';
import { Command } from 'commander';
import { leaderFirst } from '../../compat-tests/harness/cluster-sight.js';
import type { RespConnection } from '../../compat-tests/harness/connection.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import { RedisServer, RingCluster, type RingNode } from '../../compat-tests/harness/servers.js';
import { median } from '../measure.js';
import { Report, whole } from '../report.js';

const AT_ONCE = 1000;
const THREAD_KEYS = 10;

const options = new Command('npm run bench -- listings')
  .option('--keys <n>', 'in the large database', Number, 100_000)
  .option('--small <n>', 'keys in the small database', Number, 5000)
  .option('--rounds <n>', 'of which the median counts', Number, 7)
  .option('--memory-limit <size>', 'of each node', 'auto')
  .parse()
  .opts<Record<'keys' | 'small' | 'rounds', number> & { memoryLimit: string }>();

type Server = RingNode | RedisServer;

interface Listing {
  readonly title: string;
  readonly db: number;
  readonly keys: number;
  /** Returns the number of keys found. */
  run(client: RespConnection): Promise<number>;
}

const LISTINGS: readonly Listing[] = [
  { title: `\`KEYS\`, ${THREAD_KEYS} of ${whole(options.keys)}`, db: 0, keys: THREAD_KEYS, run: oneThread },
  { title: `\`SCAN\` of ${whole(options.keys)}`, db: 0, keys: options.keys, run: wholeScan },
  { title: `\`SCAN\` of ${whole(options.small)} beside them`, db: 1, keys: options.small, run: wholeScan },
];

async function oneThread(client: RespConnection): Promise<number> {
  return (parseReply(await client.command('KEYS', 'checkpoint:t7::*')) as string[]).length;
}

async function wholeScan(client: RespConnection): Promise<number> {
  let [cursor, found] = ['0', 0];
  do {
    const [, , next, length] = (await client.command('SCAN', cursor, 'COUNT', `${AT_ONCE}`)).split('\r\n', 4);
    cursor = next;
    found += Number(length.slice(1));
  } while (cursor !== '0');
  return found;
}

async function load(server: Server): Promise<void> {
  const client = await server.connect();
  for (const [db, keys] of [options.keys, options.small].entries()) {
    await client.command('SELECT', `${db}`);
    for (let i = 0; i < keys;) {
      const pairs: string[] = [];
      for (const end = Math.min(keys, i + AT_ONCE); i < end; i++)
        pairs.push(`checkpoint:t${Math.floor(i / THREAD_KEYS)}::${i}`, 'x'.repeat(100));
      const reply = await client.command('MSET', ...pairs);
      if (reply !== '+OK\r\n') throw new Error(reply);
    }
  }
  client.close();
}

/** The processor time of all threads so far. The ticks of `cpuSeconds` are too coarse for one command. */
function usedMs(servers: readonly Server[]): number {
  let nanos = 0;
  for (const {
    process: { pid },
  } of servers)
    for (const thread of readdirSync(`/proc/${pid}/task`))
      nanos += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10);
  return nanos / 1e6;
}

async function cost(
  listing: Listing,
  asked: Server,
  all: readonly Server[],
  rounds: number,
): Promise<number> {
  const client = await asked.connect();
  await client.command('SELECT', `${listing.db}`);
  const times: number[] = [];
  while (times.length < rounds) {
    const before = usedMs(all);
    const found = await listing.run(client);
    times.push(usedMs(all) - before);
    if (found !== listing.keys) throw new Error(`${listing.title} found ${found} keys`);
  }
  client.close();
  return median(times);
}

async function compare(cluster: RingCluster, redis: RedisServer): Promise<void> {
  const { nodes } = cluster;
  await load(redis);
  await load((await leaderFirst(nodes))[0]);
  const report = new Report();
  report.head('processor time, ms', 'first after a restart', 'at the leader', 'through a follower', 'Redis');
  for (const listing of LISTINGS) {
    await Promise.all(nodes.map((node) => node.process.stop()));
    await cluster.startAll();
    await nodes[0].command('GET', 'key');
    const [leader, follower] = await leaderFirst(nodes);
    const times = [
      await cost(listing, leader, nodes, 1),
      await cost(listing, leader, nodes, options.rounds),
      await cost(listing, follower, nodes, options.rounds),
      await cost(listing, redis, [redis], options.rounds),
    ];
    report.row(listing.title, ...times.map((ms) => (ms < 100 ? ms.toFixed(1) : whole(ms))));
  }
}

const redis = await RedisServer.startNewest();
try {
  const cluster = await RingCluster.start(3, { 'memory-limit': options.memoryLimit });
  await compare(cluster, redis).finally(() => cluster.stop());
} finally {
  await redis.stop();
}

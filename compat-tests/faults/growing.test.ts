import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { leaderOf, MOVE_MS } from '../harness/cluster-sight.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

const POLL = { timeout: MOVE_MS, interval: 100 };

async function started(nodes: number): Promise<RingCluster> {
  const cluster = await RingCluster.start(nodes, { 'cluster-secret': 'of the tests' });
  onTestFinished(() => cluster.stop());
  return cluster;
}

function clientOf({ port }: RingNode, db = 0): Redis {
  const client = new Redis(port, '127.0.0.1', { db, retryStrategy: () => null }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function fill(client: Redis, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, i) => `key:${i}`);
  for (let at = 0; at < count; at += 1000)
    await client.mset(keys.slice(at, at + 1000).flatMap((key) => [key, key]));
  return keys;
}

it('a node that was killed counts no record, and a node that joins it gets every key', {
  tags: ['long'],
  timeout: 180_000,
}, async () => {
  const cluster = await started(1);
  const [first] = cluster.nodes;
  const keys = await fill(clientOf(first), 60_000);
  const few = (await fill(clientOf(first, 1), 300)).sort();
  const scanned = async () => (await clientOf(first, 1).scanStream({ count: 20 }).toArray()).flat().sort();
  expect(await scanned(), 'a small database in the cache').toEqual(few);
  await first.command('DEL', keys.pop()!);
  await first.process.stop('SIGKILL');
  await first.start();
  await first.serves();
  expect(await first.command('DBSIZE')).toBe(`:${keys.length}\r\n`);
  expect(await first.command('INFO', 'everything')).toContain('store_recounts:0\r');
  expect(await scanned(), 'a small database on the disk').toEqual(few);
  const second = await cluster.join();
  await expect.poll(() => second.command('INFO', 'keyspace'), POLL).toContain(`db0:keys=${keys.length},`);
  await expect.poll(() => second.command('INFO'), POLL).toContain('ring_phase:stable');
  await first.process.stop('SIGKILL');
  expect(await clientOf(second).call('KV.AT', 'ONE', 'MGET', ...keys)).toEqual(keys);
});

it('a flush after a crash or a clean stop counts no record', {
  tags: ['long'],
  timeout: 180_000,
}, async () => {
  const [node] = (await started(1)).nodes;
  for (const [db, count] of [60_000, 10, 10].entries()) await fill(clientOf(node, db), count);
  for (const [db, signal] of [
    [1, 'SIGKILL'],
    [2, 'SIGTERM'],
  ] as const) {
    await node.process.stop(signal);
    await node.start();
    await node.serves();
    await clientOf(node, db).flushdb();
    // After a flush that needs a recount, no summaries are saved, and the next start counts.
    await node.process.stop('SIGTERM');
    await node.start();
    await node.serves();
    expect(await clientOf(node, db).dbsize()).toBe(0);
    expect(await node.command('INFO', 'everything')).toContain('store_recounts:0\r');
  }
});

it('a queue and a counter stay exact while a fourth node joins and their coordinator is killed', {
  timeout: 180_000,
}, async () => {
  const cluster = await started(3);
  const [numbers, jobs]: number[][] = [[], []];
  const working = new Set(cluster.nodes);
  const work = async (node: RingNode): Promise<void> => {
    const client = clientOf(node);
    while (working.has(node)) {
      const number = await client.incr('{q}count');
      numbers.push(number);
      await client.rpush('{q}jobs', number);
      jobs.push(Number(await client.lpop('{q}jobs')));
    }
  };
  const workers = new Map(cluster.nodes.map((node) => [node, Promise.all([work(node), work(node)])]));
  const fourth = await cluster.join();
  await expect.poll(() => fourth.command('INFO'), POLL).toContain('ring_phase:stable');
  const victim = await leaderOf([...cluster.nodes, fourth], '{q}count');
  working.delete(victim);
  await workers.get(victim);
  await victim.process.stop('SIGKILL');
  const before = numbers.length;
  await expect.poll(() => numbers.length, POLL).toBeGreaterThan(before + 100);
  working.clear();
  await Promise.all(workers.values());
  const all = numbers.map((_, i) => i + 1);
  for (const given of [numbers, jobs]) expect(given.sort((a, b) => a - b)).toEqual(all);
});

// `KV.PREFIXES SET` on real nodes: clients notice nothing, and the prefixes last.
import { Redis } from 'ioredis';
import { afterEach, describe, expect, it } from 'vitest';
import { redisSlotOf } from '../../cluster/ring/index.js';
import { leaderFirst, stableRing } from '../harness/cluster-sight.js';
import { RingCluster, type RingNode } from '../harness/servers.js';
import { settles, until } from '../harness/waiting.js';
import { QUICK_MOVES } from '../workload/workload.js';

const JOBS = Array.from({ length: 3000 }, (_, i) => `bull:mail:${i}`);
const QUEUE_SLOT = redisSlotOf('bull:mail:');
const LONG = 'x'.repeat(700_000);

let cluster: RingCluster;
const clients: Redis[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect();
  await cluster?.stop();
});

function connect({ port }: RingNode): Redis {
  return clients[clients.push(new Redis({ port, protocol: 2 }).on('error', () => {})) - 1];
}

async function change(client: Redis, prefixes: string, nodes = cluster.nodes): Promise<void> {
  expect(await client.call('KV.PREFIXES', 'SET', prefixes)).toBe('OK');
  for (const node of nodes) await hasRehashed(node, prefixes);
}

async function hasRehashed(node: RingNode, prefixes: string): Promise<void> {
  const client = connect(node);
  await settles(
    async () => (await client.call('KV.PREFIXES').catch(() => [])) as unknown[],
    ([, inForce, , pending]) => inForce === prefixes && pending === null,
  );
}

/** Writes small keys, and a value of each form that has pages. */
async function fill(client: Redis): Promise<void> {
  const writes = client.pipeline();
  for (const [i, job] of JOBS.entries())
    writes
      .hset(job, 'name', 'mail', 'n', i)
      .zadd('bull:mail:delayed', i, job)
      .rpush('bull:mail:wait', job)
      .xadd('bull:mail:events', `1-${i + 1}`, 'job', job);
  writes.set('bull:mail:long', LONG).set('bull:mail:lock', 'mine', 'EX', 1000).set('session:1', 'kept');
  for (const [error] of (await writes.exec())!) expect(error).toBeNull();
}

async function expectFilled(client: Redis): Promise<void> {
  expect(await client.dbsize()).toBe(JOBS.length + 6);
  expect(await client.hget(JOBS[7], 'n')).toBe('7');
  expect(await client.zrange('bull:mail:delayed', '0', '-1')).toEqual(JOBS);
  expect(await client.lrange('bull:mail:wait', 0, -1)).toEqual(JOBS);
  expect(await client.xrange('bull:mail:events', '-', '+')).toHaveLength(JOBS.length);
  expect((await client.get('bull:mail:long')) === LONG).toBe(true);
  expect(await client.ttl('bull:mail:lock')).toBeGreaterThan(0);
  expect(await client.get('session:1')).toBe('kept');
}

describe.each([1, 3])('%i nodes take new slot prefixes', { timeout: 120_000 }, (size) => {
  it('keep every value, also after a crash and without a change of their config', async () => {
    cluster = await RingCluster.start(size);
    const client = connect(cluster.nodes[0]);
    await fill(client);
    expect(await client.call('KV.PREFIXES', 'CHECK', 'bull:*:')).toContain(
      (await client.keys('bull:*')).filter((key) => redisSlotOf(key) !== QUEUE_SLOT).length,
    );
    await change(client, 'bull:*:');
    expect(await client.cluster('COUNTKEYSINSLOT', QUEUE_SLOT)).toBe(JOBS.length + 5);
    await expectFilled(client);
    // The second change meets keys that are not cached, and the crash may come in the middle of it.
    for (const prefixes of ['bull:', '']) {
      for (const node of cluster.nodes) await node.process.stop('SIGKILL');
      await cluster.startAll();
      await until(async () => (await cluster.nodes[0].command('KV.PREFIXES', 'SET', prefixes)) === '+OK\r\n');
    }
    for (const node of cluster.nodes) {
      await hasRehashed(node, '');
      await expectFilled(connect(node));
    }
  });

  it('let scans, watches, blocked clients, caches and searches go on', async () => {
    cluster = await RingCluster.start(size);
    const [client, watcher, worker, cache] = [0, 1, 2, 3].map((i) => connect(cluster.nodes[i % size]));
    await fill(client);
    await client.call('FT.CREATE', 'jobs', 'PREFIX', 1, 'bull:', 'SCHEMA', 'n', 'NUMERIC');
    await client.config('SET', 'notify-keyspace-events', 'AKE');
    const [events, invalidated] = [[] as string[], [] as unknown[]];
    const listener = connect(cluster.nodes[3 % size]);
    const id = await listener.client('ID');
    listener.on('pmessage', (_, channel) => events.push(channel));
    listener.on('messageBuffer', (_, keys) => invalidated.push(keys));
    await listener.psubscribe('__keyevent*');
    await listener.subscribe('__redis__:invalidate');
    await cache.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id);
    await cache.get('bull:mail:lock');
    await watcher.watch(JOBS[0], 'bull:mail:delayed');
    const popped = worker.blpop('bull:mail:a', 'bull:mail:b', 0).catch((error) => error);
    await until(async () =>
      /blocked_clients:1/.test(await cluster.nodes[2 % size].command('INFO', 'clients')),
    );
    let [cursor, found] = await client.scan(0, 'COUNT', 2000);

    await change(client, 'bull:*:');
    while (cursor !== '0') {
      const [next, keys] = await client.scan(cursor, 'COUNT', 200);
      [cursor, found] = [next, found.concat(keys)];
    }
    expect(new Set(found).size).toBe(JOBS.length + 6);
    expect(await client.call('FT.SEARCH', 'jobs', '@n:[0 99]', 'LIMIT', 0, 0)).toEqual([100]);
    expect(events).toEqual([]);
    await until(() => invalidated.length > 0);
    expect(await watcher.multi().get('session:1').exec()).toEqual([[null, 'kept']]);
    await client.rpush('bull:mail:b', 'job');
    expect(await popped).toEqual(['bull:mail:b', 'job']);
  });
});

it('a member that was down follows, and the cluster then shards with its queue', {
  timeout: 240_000,
}, async () => {
  cluster = await RingCluster.start(3, QUICK_MOVES);
  const [leader, ...others] = await leaderFirst(cluster.nodes);
  const [client, worker] = others.map(connect);
  await fill(client);
  const popped = worker.blmove('bull:mail:a', 'bull:mail:b', 'LEFT', 'LEFT', 0).catch((error) => error);
  await leader.process.stop('SIGKILL');
  await client.set('session:1', 'kept');
  await change(client, 'bull:*:', others);
  await leader.start();
  await hasRehashed(leader, 'bull:*:');
  await until(async () => (await leader.command('KV.SHARD')).startsWith('+OK'));
  const all = [...cluster.nodes, await cluster.join()];
  await stableRing(all);
  const newcomer = connect(all[3]);
  expect(await newcomer.config('GET', 'slot-prefixes')).toEqual(['slot-prefixes', 'bull:*:']);
  await expectFilled(newcomer);
  expect(await newcomer.lmove('bull:mail:wait', 'bull:mail:a', 'LEFT', 'LEFT')).toBe(JOBS[0]);
  expect(await popped).toBe(JOBS[0]);
  await expect(client.call('KV.PREFIXES', 'SET', '')).rejects.toThrow('only while every node has all keys');
});

it('bad prefixes are refused, and those in force stay', async () => {
  cluster = await RingCluster.start(1, { 'slot-prefixes': 'rq:' });
  const client = connect(cluster.nodes[0]);
  for (const prefixes of ['{a}', 'a:  b:', '*', Buffer.of(0xff)])
    await expect(client.call('KV.PREFIXES', 'SET', prefixes)).rejects.toThrow('the prefixes must be');
  await hasRehashed(cluster.nodes[0], 'rq:');
  await change(client, 'größe:');
  expect(await client.cluster('KEYSLOT', 'größe:1')).toBe(await client.cluster('KEYSLOT', 'größe:2'));
  expect(await client.config('GET', 'slot-prefixes')).toEqual(['slot-prefixes', 'größe:']);
});

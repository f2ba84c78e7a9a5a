// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { parseReply } from '../harness/replies.js';
import { RedisServer, RingCluster, type RingNode } from '../harness/servers.js';

const PAIRS = Array.from({ length: 600 }, (_, i) => [`checkpoint:t${i % 60}::${i}`, 'v']).flat();
const WRITES = [
  'DEL checkpoint:t7::7',
  'HSET checkpoint:t7::\n\xff* field v',
  'RENAME checkpoint:t7::67 other',
  'PEXPIRE checkpoint:t7::127 1',
  'MOVE checkpoint:t7::187 1',
];

async function listings(server: RingNode | RedisServer): Promise<string[][]> {
  const client = await server.connect();
  const lists: string[][] = [];
  for (const pattern of ['*', 'checkpoint:t7::*', '*:t?::[12]*7', '*\n\xff\\*'])
    lists.push(parseReply(await client.command('KEYS', pattern)) as string[]);
  for (const options of [[], ['TYPE', 'hash'], ['MATCH', '*t7:*'], ['COUNT', '20000']]) {
    const found = new Set<string>();
    let cursor = '0';
    do {
      const reply = await client.command('SCAN', cursor, 'COUNT', '250', ...options);
      const [next, keys] = parseReply(reply) as [string, string[]];
      for (const key of keys) found.add(key);
      cursor = next;
    } while (cursor !== '0');
    lists.push([...found]);
  }
  client.close();
  return lists.map((keys) => keys.sort());
}

it.each([1, 3])('KEYS and SCAN follow the writes as in Redis, on %i restarted nodes', async (count) => {
  const redis = await RedisServer.start();
  onTestFinished(() => redis.stop());
  const cluster = await RingCluster.start(count);
  onTestFinished(() => cluster.stop());
  const { nodes } = cluster;
  await redis.command('MSET', ...PAIRS);
  expect(await nodes[0].command('KV.AT', 'ALL', 'MSET', ...PAIRS)).toBe('+OK\r\n');
  await Promise.all(nodes.map((node) => node.process.stop()));
  await cluster.startAll();
  for (const line of [
    'SET first v',
    ...WRITES,
    ...(count === 1 ? ['SWAPDB 0 1'] : []),
    'FLUSHDB',
    'SET last v',
  ]) {
    const argv = line.split(' ');
    expect(await nodes[0].command(...argv)).toBe(await redis.command(...argv));
    if (argv[0] === 'PEXPIRE')
      for (const server of [redis, nodes[0]])
        await expect.poll(() => server.command('EXISTS', argv[1])).toBe(':0\r\n');
    const expected = await listings(redis);
    for (const node of nodes) expect(await listings(node), line).toEqual(expected);
  }
  const infos = await Promise.all(nodes.map((node) => node.command('INFO', 'memory')));
  expect(infos.join()).toMatch(/name_cache_bytes:[1-9]/);
});

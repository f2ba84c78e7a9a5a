// @module-tag redis
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RedisSentinels } from '../harness/redis-sentinels.js';
import { RingCluster } from '../harness/servers.js';

/**
 * Redis Sentinels that watch a node: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
 */
const HOST = '127.0.0.1';
let ring: RingCluster;
let redisSentinels: RedisSentinels;

beforeAll(async () => {
  ring = await RingCluster.start(1);
  redisSentinels = await RedisSentinels.start(2, ring.nodes[0].port, 500);
});
afterAll(() => Promise.all([ring?.stop(), redisSentinels?.stop()]));

it('real Sentinels find each other through a node, lead clients to it, and notice its death and return', async () => {
  const { ports, processes: sentinels } = redisSentinels;
  await Promise.all(sentinels.map((sentinel) => sentinel.says(/\+sentinel sentinel/)));
  const client = new Redis({ sentinels: ports.map((port) => ({ host: HOST, port })), name: 'shop' });
  client.on('error', () => {});
  expect(await client.set('found', 'through a sentinel')).toBe('OK');
  const [watched] = ring.nodes;
  await watched.process.stop('SIGKILL');
  // Both agree on it.
  await sentinels[0].says(/\+odown master shop/);
  await watched.start();
  await Promise.all(sentinels.map((sentinel) => sentinel.says(/-sdown master shop/)));
  expect(await client.get('found')).toBe('through a sentinel');
  client.disconnect();
});

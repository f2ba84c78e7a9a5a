// @module-tag redis
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RedisServer, RingCluster } from '../harness/servers.js';

let ring: RingCluster;
let redis: RedisServer;
beforeAll(async () => {
  [ring, redis] = await Promise.all([RingCluster.start(1), RedisServer.start()]);
});
afterAll(() => Promise.all([ring.stop(), redis.stop()]));

describe('CLIENT PAUSE WRITE', () => {
  it.each([
    ['a write', [['SET', 'a', '1']]],
    ['a transaction that writes', [['MULTI'], ['SET', 'a', '1'], ['EXEC']]],
    ['a write at a level of its own', [['KV.AT', 'ONE', 'SET', 'a', '1']]],
  ])('holds up %s', async (_, commands) => {
    const [admin, client] = await Promise.all([ring.nodes[0].connect(), ring.nodes[0].connect()]);
    await admin.command('DEL', 'a');
    expect(await admin.command('CLIENT', 'PAUSE', '60000', 'WRITE')).toBe('+OK\r\n');
    const replies = client.pipeline(commands);
    await pause(200);
    expect(await admin.command('EXISTS', 'a')).toBe(':0\r\n');
    expect(await admin.command('CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    expect((await replies).at(-1)).toMatch(/\+OK\r\n$/);
    expect(await admin.command('GET', 'a')).toBe('$1\r\n1\r\n');
    admin.close();
    client.close();
  });

  it.each([
    ['a read', [['GET', 'b']], '$-1\r\n'],
    ['a transaction that reads', [['MULTI'], ['GET', 'b'], ['EXEC']], '*1\r\n$-1\r\n'],
    ['a read at a level of its own', [['KV.AT', 'ONE', 'GET', 'b']], '$-1\r\n'],
  ])('does not hold up %s', async (_, commands, reply) => {
    const client = await ring.nodes[0].connect();
    expect(await client.command('CLIENT', 'PAUSE', '60000', 'WRITE')).toBe('+OK\r\n');
    expect((await client.pipeline(commands)).at(-1)).toBe(reply);
    expect(await client.command('CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    client.close();
  });
});

it('as in Redis, a paused command of a closed client never runs, and no second pause or DEBUG SLEEP ends a pause', async () => {
  for (const server of [redis, ring.nodes[0]]) {
    const admin = await server.connect();
    await admin.command('CLIENT', 'PAUSE', '60000', 'WRITE');
    await admin.command('CLIENT', 'PAUSE', '0', 'WRITE');
    await admin.command('DEBUG', 'SLEEP', '0');
    for (let tries = 1; tries <= 3; tries++) {
      const client = await server.connect();
      expect(await client.raw('PING\r\nINCR orders\r\n')).toBe('+PONG\r\n');
      client.close();
    }
    await expect.poll(async () => (await admin.command('CLIENT', 'LIST')).match(/id=/g)).toHaveLength(1);
    await admin.command('CLIENT', 'UNPAUSE');
    expect(await admin.command('INCR', 'orders')).toBe(':1\r\n');
    admin.close();
  }
});

// @module-tag redis
// A client may leave its socket open after the server has ended the connection. Redis and RingKV must both
// treat it as gone.
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { RespConnection } from '../harness/connection.js';
import { RedisServer, RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

let redis: RedisServer;
let cluster: RingCluster;
beforeAll(async () => {
  [redis, cluster] = await Promise.all([RedisServer.start(), RingCluster.start(1, { 'sentinel-port': '0' })]);
});
afterAll(() => Promise.all([redis.stop(), cluster.stop()]));

/** Opens a connection that does not close its side by itself. `ended` resolves when the server has. */
async function open(port: number): Promise<{ client: RespConnection; id: string; ended: Promise<unknown> }> {
  const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
  const client = new RespConnection(socket);
  const ended = new Promise((resolve) => socket.once('end', resolve).once('close', resolve));
  onTestFinished(() => client.close());
  return { client, ended, id: (await client.command('CLIENT', 'ID')).slice(1, -2) };
}

/** Ways to end a connection: the bytes that it sends, or null if another client kills it. */
const ENDINGS = [
  ['QUIT', 'QUIT\r\n'],
  ['a protocol error', '*1\r\n$x\r\n'],
  ['CLIENT KILL of itself', 'CLIENT KILL ID $ID SKIPME no\r\n'],
  ['CLIENT KILL', null],
] as const;

describe.each(['Redis', 'RingKV'])('in %s', (server) => {
  it.each(ENDINGS)(
    'a connection that %s has ended is gone, although its socket is open',
    async (_, bytes) => {
      const { port } = server === 'Redis' ? redis : cluster.nodes[0];
      const [{ client: admin }, { client: cache }] = [await open(port), await open(port)];
      await becomes(admin, ['INFO', 'clients'], /^connected_clients:2\r/m);
      const { client: target, id, ended } = await open(port);
      for (const one of [cache, target]) await one.command('HELLO', '3');
      await target.command('CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'other');
      await target.command('SUBSCRIBE', '__redis__:invalidate');
      await target.command('PSUBSCRIBE', 'news*');
      await admin.command('SET', 'price', '1');
      expect(await cache.command('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)).toBe('+OK\r\n');
      await cache.command('GET', 'price');
      if (bytes === null) await admin.command('CLIENT', 'KILL', 'ID', id);
      else target.send(bytes.replace('$ID', id));
      await ended;

      await admin.command('SET', 'price', '2');
      expect(await cache.command('PING')).toBe(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`);
      expect(await admin.command('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)).toMatch(/does not exist/);
      expect(await admin.command('CLIENT', 'LIST', 'ID', id)).toBe('$0\r\n\r\n');
      expect(await admin.command('CLIENT', 'KILL', 'ID', id)).toBe(':0\r\n');
      expect(await admin.command('PUBLISH', 'news', 'hello')).toBe(':0\r\n');
      expect(await admin.command('PUBSUB', 'NUMPAT')).toBe(':0\r\n');
      expect(await admin.command('PUBSUB', 'CHANNELS')).toBe('*0\r\n');
      const figures = ['connected_clients', 'tracking_clients', 'tracking_total_prefixes', 'pubsub_channels'];
      expect(await Promise.all(figures.map((name) => admin.figure(name)))).toEqual([2, 1, 0, 0]);

      await admin.command('CONFIG', 'SET', 'maxclients', '3');
      const { id: next } = await open(port);
      await admin.command('CONFIG', 'SET', 'maxclients', '1000');
      expect(Number(next)).toBeGreaterThan(Number(id));
    },
  );
});

it('the Sentinel port forgets a client that has quit', async () => {
  const [, port] = await cluster.nodes[0].process.says(/"port":(\d+),"msg":"the Sentinel port is open/);
  const [{ client: admin }, { client, ended }] = [await open(Number(port)), await open(Number(port))];
  expect(await admin.figure('connected_clients')).toBe(2);
  client.send('QUIT\r\n');
  await ended;
  expect(await admin.figure('connected_clients')).toBe(1);
});

import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

let ring: RingCluster;
let admin: RespConnection;
beforeAll(async () => {
  ring = await RingCluster.start(1);
  admin = await ring.nodes[0].connect();
});
afterAll(() => ring.stop());

it('used_memory is far below maxmemory on an empty node, and reaches it when writes get OOM', async () => {
  const bound = 2 << 20;
  await admin.command('CONFIG', 'SET', 'maxmemory', String(bound));
  expect(await admin.figure('used_memory')).toBeLessThan(bound / 100);
  expect(await admin.command('INFO', 'memory')).not.toMatch(/NaN|Infinity/);
  for (let i = 0; (await admin.command('SET', `k${i}`, 'v'.repeat(50_000))) === '+OK\r\n'; i++);
  expect((await admin.figure('used_memory')) / bound).toBeCloseTo(1, 1);
  await admin.command('DEL', ...Array.from({ length: 20 }, (_, i) => `k${i}`));
  expect((await admin.figure('used_memory_peak')) / bound).toBeCloseTo(1, 1);
  await admin.command('CONFIG', 'SET', 'maxmemory', '0');
  expect(await admin.command('INFO', 'memory')).toMatch(/used_memory:(\d+)\r.*used_memory_heap:\1\r/s);
});

it('INFO counts the memory of Lua', async () => {
  await admin.command('EVAL', 'return 1', '0');
  expect(await admin.figure('used_memory_lua')).toBeGreaterThan(0);
  expect(await admin.figure('used_memory_scripts')).toBe('return 1'.length);
});

it('INFO shows each change of a client at once', async () => {
  const other = await ring.nodes[0].connect();
  const expectAfter = async (line: string, field: string, count: number) => {
    await other.command(...line.split(' '));
    expect(await admin.figure(field), line).toBe(count);
  };
  await expectAfter('WATCH a b', 'total_watched_keys', 2);
  await expectAfter('UNWATCH', 'watching_clients', 0);
  await expectAfter('SUBSCRIBE news', 'pubsub_clients', 1);
  await expectAfter('RESET', 'pubsub_clients', 0);
  const popped = other.command('BLPOP', 'jobs', '0');
  await becomes(admin, ['INFO', 'clients'], /blocked_clients:1/);
  await Promise.all([admin.command('LPUSH', 'jobs', 'a'), popped]);
  expect(await admin.figure('blocked_clients')).toBe(0);
  other.close();
});

it.runIf(process.platform === 'linux')(
  '700 clients can connect while the node is busy, and share the figures of INFO',
  async () => {
    const [node] = ring.nodes;
    node.process.signal('SIGSTOP');
    const sockets = Array.from({ length: 700 }, () => connect(node.port, '127.0.0.1'));
    await until(() => sockets.every(({ connecting }) => !connecting)).finally(() =>
      node.process.signal('SIGCONT'),
    );
    for (const socket of sockets) socket.write('INFO\r\n');
    const replies = await Promise.all(sockets.map((socket) => once(socket, 'data')));
    const counts = replies.map((bytes) => /total_commands_processed:\d+/.exec(String(bytes))![0]);
    expect(new Set(counts).size).toBeLessThan(sockets.length);
    for (const socket of sockets) socket.destroy();
  },
);

it.each(['SETINFO lib-name SE.Redis', 'SETNAME web1(SE.Redis-v2.6.66)'])(
  'after CLIENT %s, CLUSTER NODES is refused unless cluster-redirects is yes',
  async (line) => {
    const app = await ring.nodes[0].connect();
    expect(await app.command('CLUSTER', 'NODES')).toContain('myself');
    await app.command('CLIENT', ...line.split(' '));
    expect(await app.command('CLUSTER', 'NODES')).toContain('cluster support disabled');
    await admin.command('CONFIG', 'SET', 'cluster-redirects', 'yes');
    expect(await app.command('CLUSTER', 'NODES')).toContain('myself');
    await admin.command('CONFIG', 'SET', 'cluster-redirects', 'auto');
    app.close();
  },
);

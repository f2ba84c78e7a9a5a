// @module-tag redis
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { encode } from '../harness/connection.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

let ring: RingCluster;
let redisServer: RedisServer;
beforeAll(async () => {
  [ring, redisServer] = await Promise.all([RingCluster.start(1), RedisServer.start()]);
});
afterAll(() => Promise.all([ring.stop(), redisServer.stop()]));

/** What the log of slow commands keeps of each, when every command is slow. */
async function logged(port: number, commands: readonly string[][]): Promise<string[][]> {
  const redis = new Redis({ port, host: '127.0.0.1' });
  await redis.config('SET', 'slowlog-log-slower-than', '0');
  await redis.call('SLOWLOG', 'RESET');
  for (const [name, ...args] of commands) await redis.call(name, ...args).catch(() => {});
  const entries = (await redis.call('SLOWLOG', 'GET', '100')) as [number, number, number, string[]][];
  await redis.quit();
  return entries.map(([, , , argv]) => argv);
}

it('passwords do not appear in the slow log, as in Redis', async () => {
  const commands = [
    ['AUTH', 'pw'],
    ['auth', 'somebody', 'pw'],
    ['HELLO', '2', 'SETNAME', 'me', 'AUTH', 'default', 'pw'],
    ['CONFIG', 'SET', 'timeout', '0', 'RequirePass', 'pw'],
    ['CONFIG', 'SET', 'requirepass', ''],
    ['CONFIG', 'GET', 'requirepass'],
  ];
  const [ours, theirs] = await Promise.all(
    [ring.nodes[0], redisServer].map(({ port }) => logged(port, commands)),
  );
  expect(ours).toEqual(theirs);
  // Redis logs the word of a HELLO that lacks the user's name, though it is likely the password.
  const [hello] = await logged(ring.nodes[0].port, [['HELLO', '2', 'auth', 'pw']]);
  expect(hello).toEqual(['HELLO', '2', 'auth', '(redacted)']);
});

it('removing a user disconnects its clients, and no others', async () => {
  const { port } = ring.nodes[0];
  const admin = new Redis({ port, host: '127.0.0.1' });
  await admin.config('SET', 'user', 'reports voilà ; billing pw');
  const open = (username: string, password: string): Redis =>
    new Redis({ port, host: '127.0.0.1', username, password, retryStrategy: () => null });
  const reports = open('reports', 'voilà');
  const billing = open('billing', 'pw');
  expect(await Promise.all([reports.ping(), billing.ping()])).toEqual(['PONG', 'PONG']);
  expect(await admin.config('GET', 'user')).toEqual(['user', 'reports voilà ; billing pw']);
  const gone = new Promise((done) => reports.once('end', done));
  await admin.config('SET', 'user', 'billing pw');
  await gone;
  expect(await billing.ping()).toBe('PONG');
  const killed = new Promise((done) => billing.once('end', done));
  expect(await admin.call('CLIENT', 'KILL', 'USER', 'billing')).toBe(1);
  await killed;
  await expect(admin.call('CLIENT', 'KILL', 'USER', 'reports')).rejects.toThrow("No such user 'reports'");
  await admin.quit();
});

it('removing the password also lets in clients that connected earlier, as in Redis', async () => {
  for (const server of [ring.nodes[0], redisServer]) {
    const admin = await server.connect();
    await admin.command('CONFIG', 'SET', 'requirepass', 'pw');
    const stranger = await server.connect();
    expect(await stranger.command('PING')).toMatch(/^-NOAUTH/);
    await admin.command('CONFIG', 'SET', 'requirepass', '');
    expect(await stranger.command('PING')).toBe('+PONG\r\n');
    for (const client of [admin, stranger]) client.close();
  }
});

it('an unauthenticated client that does not read its replies is soon disconnected', async () => {
  const { port } = ring.nodes[0];
  const admin = new Redis({ port, host: '127.0.0.1' });
  await admin.config('SET', 'requirepass', 'pw');
  const stranger = connect({ host: '127.0.0.1', port });
  stranger.on('error', () => {});
  const gone = new Promise((done) => stranger.once('close', done));
  stranger.pause();
  // The error repeats the word. Megabytes of it fit into the kernel's buffers.
  const command = encode(['HELLO', '2', 'x'.repeat(16_000)]);
  // What waits in this process counts as written too, however slow the node is.
  const ask = setInterval(() => stranger.writableLength === 0 && stranger.write(command.repeat(50)), 1);
  await gone;
  clearInterval(ask);
  expect(stranger.bytesWritten).toBeLessThan(64 * 1024 * 1024);
  await admin.config('SET', 'requirepass', '');
  await admin.quit();
});

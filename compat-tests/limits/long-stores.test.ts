// @module-tag long
// @module-tag redis
// Commands that make a collection larger than `max-command-memory` out of others, on one node.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

const SIZE = 30_000;
const PIECE = 1000;
const nameOf = (i: number): string => `member:${String(i).padStart(40, '0')}`;

let ring: RingCluster;
let redis: RedisServer;
let ours: RespConnection;
let theirs: RespConnection;

async function fill(commandsFor: (some: number[]) => string[][]): Promise<void> {
  for (let at = 0; at < SIZE; at += PIECE)
    await alike(...commandsFor(Array.from({ length: PIECE }, (_, i) => at + i)));
}

async function alike(...commands: string[][]): Promise<void> {
  const [found, expected] = await Promise.all([ours, theirs].map((one) => one.pipeline(commands)));
  expect(found).toEqual(expected);
}

/** For replies in any order. */
async function alikeSorted(command: string[]): Promise<void> {
  const replies = await Promise.all([ours, theirs].map((one) => one.command(...command)));
  const [found, expected] = replies.map((reply) => reply.split('\r\n').sort().join());
  expect(found === expected).toBe(true);
}

async function killAndStart(): Promise<void> {
  const [node] = ring.nodes;
  await node.process.stop('SIGKILL');
  await node.start();
  await node.serves();
  ours = await node.connect();
}

beforeAll(async () => {
  [ring, redis] = await Promise.all([
    RingCluster.start(1, { 'max-command-memory': '4mb' }),
    RedisServer.start(),
  ]);
  [ours, theirs] = await Promise.all([ring.nodes[0].connect(), redis.connect()]);
  await fill((some) => [
    ['HSET', 'hash', ...some.flatMap((i) => [nameOf(i), String(i)])],
    ['RPUSH', 'list', ...some.map(nameOf)],
    ['ZADD', 'zset', ...some.flatMap((i) => [String((i * 7919) % 1009), nameOf(i)])],
    ['SADD', 'even', ...some.map((i) => nameOf(2 * i))],
    ['SADD', 'thirds', ...some.map((i) => nameOf(3 * i))],
  ]);
}, 120_000);
afterAll(() => Promise.all([ring.stop(), redis.stop()]));

it('RENAME, COPY and MOVE keep their place in a pipeline, and survive a kill', async () => {
  await alike(
    ['PEXPIREAT', 'list', '4000000000000'],
    ['RENAME', 'list', 'queue'],
    ['RPUSH', 'list', 'later'],
    ['RPUSH', 'queue', 'last'],
    ['RENAMENX', 'zset', 'queue'],
    ['RENAMENX', 'zset', 'board'],
    ['ZADD', 'board', '500.5', 'new'],
    ['COPY', 'hash', 'copy'],
    ['MOVE', 'copy', '1'],
  );
  await killAndStart();
  await alike(['LRANGE', 'list', '0', '-1'], ['PEXPIRETIME', 'queue'], ['ZRANK', 'board', 'new'], ['DBSIZE']);
  await alike(['LRANGE', 'queue', '0', '-1']);
  await alike(['ZRANGE', 'board', '0', '-1', 'WITHSCORES']);
  await alike(['SELECT', '1']);
  await alikeSorted(['HGETALL', 'copy']);
  await alike(['SELECT', '0']);
});

it.each([
  [['SUNIONSTORE', 'result', 'even', 'thirds', 'even']],
  [['SINTERSTORE', 'result', 'even', 'thirds']],
  [['SDIFFSTORE', 'result', 'even', 'result']],
  [['SDIFFSTORE', 'result', 'even', 'even']],
  [['SUNIONSTORE', 'result', 'even', 'hash']],
])('%j', async (command) => {
  await alike(command, ['EXISTS', 'result']);
  await alikeSorted(['SMEMBERS', 'result']);
});

it('a union of few long members', async () => {
  for (let i = 0; i < 10; i++)
    await alike(['SADD', 'long', ...Array.from({ length: 150 }, (_, j) => `${i} ${j}`.padEnd(4000))]);
  await alike(['SUNIONSTORE', 'result', 'long'], ['SINTERCARD', '2', 'result', 'long']);
});

it('other clients are served during a long store, and see all of it or nothing', async () => {
  const [reader, watcher] = await Promise.all([ring.nodes[0].connect(), ring.nodes[0].connect()]);
  let isOver = false;
  let served = 0;
  const copied = ours.command('COPY', 'hash', 'other').finally(() => (isOver = true));
  const watching = (async () => {
    while (!isOver) expect([':0\r\n', `:${SIZE}\r\n`]).toContain(await watcher.command('HLEN', 'other'));
  })();
  for (; !isOver; served++) await reader.command('GET', 'bystander');
  await watching;
  expect(await copied).toBe(':1\r\n');
  expect(served).toBeGreaterThan(10);
});

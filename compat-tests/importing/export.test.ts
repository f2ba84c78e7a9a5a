// @module-tag redis
import { exec } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { redisShake, riotDumps, riotValues } from '../harness/copy-programs.js';
import { startAs } from '../harness/layouts.js';
import { MAIN, RedisServer, type RingCluster } from '../harness/servers.js';

const KEYS = 2500;
const TRANSFER_WAIT_MS = 60_000;

let cluster: RingCluster;
let redis: RedisServer;
beforeAll(async () => {
  [cluster, redis] = await Promise.all([startAs('three nodes'), RedisServer.start()]);
});
afterAll(() => Promise.all([cluster.stop(), redis.stop()]));

/** As an operator would: from one server, through a pipe, into the other. */
async function copy(from: number, to: number): Promise<{ stdout: string; stderr: string }> {
  const line = `${process.execPath} ${MAIN} export --port ${from} | redis-cli -p ${to} --pipe`;
  const { RINGKV_REQUIREPASS: _, REDISCLI_AUTH: __, ...env } = process.env;
  return promisify(exec)(line, { env });
}

async function fill(connection: RespConnection): Promise<void> {
  await connection.pipeline([
    ...Array.from({ length: KEYS }, (_, i) => ['SET', `key:${i}`, `value ${i}`]),
    ['SET', 'bytes \0\r\n\xff', '\x00\xfe\r\n$5'],
    ['SET', 'long', 'x'.repeat(3_000_000)],
    ['SET', 'soon over', 'not yet', 'EX', '1000'],
    ['INCRBY', 'counter', '12'],
    ['SET', 'deleted', 'x'],
    ['DEL', 'deleted'],
    ['SELECT', '7'],
    ['SET', 'elsewhere', 'seven'],
    ['SELECT', '0'],
  ]);
}

async function held(connection: RespConnection): Promise<string[]> {
  return connection.pipeline([
    ['DBSIZE'],
    ...Array.from({ length: KEYS }, (_, i) => ['GET', `key:${i}`]),
    ['GET', 'bytes \0\r\n\xff'],
    ['STRLEN', 'long'],
    ['GET', 'soon over'],
    ['INCR', 'counter'],
    ['SELECT', '7'],
    ['DBSIZE'],
    ['GET', 'elsewhere'],
    ['SELECT', '0'],
  ]);
}

it('takes all keys of a cluster to a Redis, and back', { timeout: 2 * TRANSFER_WAIT_MS }, async () => {
  const [ours, theirs] = await Promise.all([cluster.nodes[0].connect(), redis.connect()]);
  await fill(ours);
  const there = await copy(cluster.nodes[1].port, redis.port);
  expect(there.stderr).toBe(`${KEYS + 5} keys exported\n`);
  expect(there.stdout).toMatch(/errors: 0,/);
  const first = await held(theirs);
  expect(first.slice(0, 2)).toEqual([`:${KEYS + 4}\r\n`, '$7\r\nvalue 0\r\n']);
  expect(Number((await theirs.command('PTTL', 'soon over')).slice(1))).toBeGreaterThan(900_000);
  expect(Number((await theirs.command('PTTL', 'soon over')).slice(1))).toBeLessThanOrEqual(1_000_000);

  await ours.command('FLUSHALL');
  expect((await copy(redis.port, cluster.nodes[2].port)).stdout).toMatch(/errors: 0,/);
  // The counter was raised by each look.
  expect(await held(ours)).toEqual(first.map((reply) => (reply === ':13\r\n' ? ':14\r\n' : reply)));
  ours.close();
  theirs.close();
});

it('names what cannot be read, goes on, and fails', async () => {
  const theirs = await redis.connect();
  await theirs.pipeline([['FLUSHALL'], ['SET', 'a', '1'], ['SET', 'b', '2']]);
  await theirs.pipeline([['ACL', 'SETUSER', 'default', 'resetkeys', '%RW~a']]);
  const failure = await promisify(exec)(
    `${process.execPath} ${MAIN} export --port ${redis.port} > /dev/null`,
  ).catch((error) => error);
  expect(failure.code).toBe(1);
  expect(failure.stderr).toMatch(
    /^ringkv: "b" is left out: NOPERM .*\n1 keys exported\nringkv: 1 keys are left out\n$/,
  );
  await theirs.command('ACL', 'SETUSER', 'default', 'allkeys');
  theirs.close();
});

it('names what RingKV cannot take, and fails', async () => {
  const theirs = await RedisServer.start('--databases', '20');
  const connection = await theirs.connect();
  await connection.pipeline([
    ['SET', 'text', '1'],
    ['RPUSH', 'queue', 'a'],
    ['XADD', 'events', '*', 'name', 'x'],
    ['SELECT', '17'],
    ['SET', 'far', 'x'],
  ]);
  connection.close();
  const run = `${process.execPath} ${MAIN} export --port ${theirs.port}`;
  const failure = await promisify(exec)(run).catch((error) => error);
  await theirs.stop();
  expect(failure.code).toBe(1);
  expect(failure.stderr.split('\n').sort()).toEqual(
    [
      '3 keys exported',
      'ringkv: "far" is left out: it is in database 17, and an export holds only databases 0 to 15: use ringkv backup instead',
      'ringkv: 1 keys are left out',
      '',
    ].sort(),
  );
  expect(failure.stdout).toContain('queue');
  expect(failure.stdout).not.toContain('far');
});

it('brings back collections that are too large for one RESTORE', {
  tags: ['long'],
  timeout: 2 * TRANSFER_WAIT_MS,
}, async () => {
  const [ours, theirs] = await Promise.all([cluster.nodes[0].connect(), redis.connect()]);
  const names = Array.from({ length: 4500 }, (_, i) => `\xfe\0 element ${i}`);
  await ours.command('RPUSH', 'list', 'replaced');
  await theirs.pipeline([
    ['FLUSHALL'],
    ['RPUSH', 'list', ...names.map((name) => name.padEnd(4000))],
    ['PEXPIRE', 'list', '900000'],
    ['SADD', 'set', ...names],
    ['HSET', 'hash', ...names.flatMap((name, i) => [name, `${i}`])],
    ['ZADD', 'sorted', '-inf', 'least', ...names.flatMap((name, i) => [`${i / 4}`, name])],
  ]);
  expect((await copy(redis.port, cluster.nodes[0].port)).stdout).toMatch(/errors: 0,/);
  const looks = [
    ['LLEN', 'list'],
    ['LRANGE', 'list', '4480', '-1'],
    ['PERSIST', 'list'],
    ['SMISMEMBER', 'set', ...names],
    ['HMGET', 'hash', ...names],
    ['ZRANGE', 'sorted', '0', '-1', 'WITHSCORES'],
  ];
  expect(await ours.pipeline(looks)).toEqual(await theirs.pipeline(looks));
  ours.close();
  theirs.close();
});

it('brings back a long stream entry by entry, with its groups', {
  timeout: 2 * TRANSFER_WAIT_MS,
}, async () => {
  const [ours, theirs] = await Promise.all([cluster.nodes[0].connect(), redis.connect()]);
  await Promise.all([ours, theirs].map((one) => one.command('FLUSHALL')));
  await theirs.pipeline([
    ...Array.from({ length: 60 }, (_, i) => ['XADD', 'log', `${i}-1`, 'f', randomBytes(900).latin1Slice()]),
    ['XGROUP', 'CREATE', 'log', 'g', '0'],
    ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '5', 'STREAMS', 'log', '>'],
    ['XDEL', 'log', '1-1', '59-1'],
    ['PEXPIRE', 'log', '900000'],
  ]);
  const looks = [
    ['XRANGE', 'log', '-', '+'],
    ['XPENDING', 'log', 'g'],
    ['XINFO', 'GROUPS', 'log'],
    ['XADD', 'log', '59-1', 'f', 'v'],
    ['PEXPIRE', 'log', '900000', 'XX'],
  ];
  const before = await theirs.pipeline(looks);
  expect((await copy(redis.port, cluster.nodes[0].port)).stdout).toMatch(/errors: 0, replies: 62/);
  expect(await ours.pipeline(looks)).toEqual(before);
  await theirs.command('FLUSHALL');
  expect((await copy(cluster.nodes[0].port, redis.port)).stdout).toMatch(/errors: 0,/);
  expect(await theirs.pipeline(looks)).toEqual(before);
  ours.close();
  theirs.close();
});

it.each([
  ['RedisShake', redisShake, '5'],
  ['RIOT', riotDumps, '0'],
  ['RIOT --struct', riotValues, '0'],
] as const)('the commands of %s copy all types from a Redis, and back', async (_, program, db) => {
  const [ours, theirs] = await Promise.all([cluster.nodes[1].connect(), redis.connect()]);
  const names = Array.from({ length: 200 }, (_, i) => `\xfe ${i}`);
  const looks = [
    ['SELECT', db],
    ['GET', 'text \xff'],
    ['LRANGE', 'list', '0', '-1'],
    ['SORT', 'set'],
    ['HMGET', 'hash', ...names],
    ['ZRANGE', 'sorted', '0', '-1', 'WITHSCORES'],
    ['XRANGE', 'events', '-', '+'],
    ['EXPIRE', 'list', '900', 'XX'],
    ['TTL', 'set'],
    ['DBSIZE'],
  ];
  await theirs.pipeline([
    ['FLUSHALL'],
    ['SELECT', db],
    ['SET', 'text \xff', '\0\xfe'],
    ['RPUSH', 'list', ...names],
    ['EXPIRE', 'list', '900'],
    ['SADD', 'set', '3', '-1'],
    ['HSET', 'hash', ...names],
    ['ZADD', 'sorted', '-inf', 'a', '1.5', 'b'],
    ['XADD', 'events', '1-1', 'f', 'v'],
  ]);
  const before = await theirs.pipeline(looks);
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ]) {
    await to.command('FLUSHALL');
    await program(from, to);
    // DBSIZE asks one replica of each slot, and the program asks one node for its databases.
    await expect.poll(() => to.pipeline(looks), { timeout: TRANSFER_WAIT_MS }).toEqual(before);
  }
  ours.close();
  theirs.close();
});

it('export fails if its login is refused', async () => {
  const theirs = await redis.connect();
  await theirs.command('CONFIG', 'SET', 'requirepass', 'sesame');
  const failure = await promisify(exec)(
    `${process.execPath} ${MAIN} export --port ${redis.port} --password wrong > /dev/null`,
  ).catch((error) => error);
  expect(failure).toMatchObject({ code: 1, stderr: expect.stringMatching(/^ringkv: WRONGPASS /) });
  theirs.close();
});

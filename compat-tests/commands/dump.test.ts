// @module-tag redis
import { setTimeout as pause } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseReply } from '../differential/reply-tree.js';
import type { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

let cluster: RingCluster;
let redis: RedisServer;
let ours: RespConnection;
let theirs: RespConnection;
beforeAll(async () => {
  [cluster, redis] = await Promise.all([RingCluster.start(1), RedisServer.start()]);
  [ours, theirs] = await Promise.all([cluster.nodes[0].connect(), redis.connect()]);
});
afterAll(() => Promise.all([cluster.stop(), redis.stop()]));

const bulk = (reply: string): string => reply.slice(reply.indexOf('\r\n') + 2, -2);

/** From one server to the other by DUMP and RESTORE. */
async function moved(from: RespConnection, to: RespConnection, value: string): Promise<string> {
  await from.command('SET', 'k', value);
  const dump = bulk(await from.command('DUMP', 'k'));
  const answer = await to.command('RESTORE', 'k', '0', dump, 'REPLACE');
  return answer === '+OK\r\n' ? bulk(await to.command('GET', 'k')) : answer;
}

const REPETITIVE = fc
  .array(fc.tuple(fc.string({ minLength: 1, maxLength: 9, unit: 'binary-ascii' }), fc.nat(400)), {
    maxLength: 6,
  })
  .map((parts) => parts.map(([text, times]) => text.repeat(times)).join(''));
const BYTES = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const INTEGERS = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String);

it('DUMP and RESTORE exchange any value with Redis', async () => {
  const small = fc.integer({ min: -70_000, max: 70_000 }).map(String);
  await fc.assert(
    fc.property(fc.oneof(REPETITIVE, BYTES, INTEGERS, small), async (value) => {
      expect(await moved(ours, theirs, value)).toBe(value);
      expect(await moved(theirs, ours, value)).toBe(value);
    }),
    { numRuns: 300 },
  );
  for (const length of [63, 64, 16_383, 16_384, 5_000_000])
    for (const [from, to] of [
      [ours, theirs],
      [theirs, ours],
    ])
      expect((await moved(from, to, 'xyz'.repeat(length).slice(0, length))).length).toBe(length);
});

const TEXTS = fc.oneof(INTEGERS, fc.integer({ min: -5000, max: 5000 }).map(String), REPETITIVE, BYTES);
const SCORES = fc.oneof(fc.integer(), fc.float({ noNaN: true })).map(String);

it.each<[string, fc.Arbitrary<string[]>, string[]]>([
  ['RPUSH', fc.tuple(TEXTS), ['LRANGE', 'c', '0', '-1']],
  ['SADD', fc.tuple(TEXTS), ['SMEMBERS', 'c']],
  ['HSET', fc.tuple(TEXTS, TEXTS), ['HGETALL', 'c']],
  ['ZADD', fc.tuple(SCORES, TEXTS), ['ZRANGE', 'c', '0', '-1', 'WITHSCORES']],
])(
  'DUMP and RESTORE exchange small and large collections, with and without numbers: %s',
  async (add, part, all) => {
    // Redis 7.0 prints more digits of a score.
    const seen = (reply: string): string =>
      parseReply(reply)
        .elements.map(({ text }) =>
          add === 'ZADD' && Number.isFinite(Number(text)) ? String(Number(text)) : text,
        )
        .sort()
        .join();
    await fc.assert(
      fc.property(fc.array(part, { minLength: 1, maxLength: 200 }), async (parts) => {
        for (const [from, to] of [
          [ours, theirs],
          [theirs, ours],
        ]) {
          await from.command('DEL', 'c');
          await from.command(add, 'c', ...parts.flat());
          const dump = bulk(await from.command('DUMP', 'c'));
          expect(await to.command('RESTORE', 'c', '0', dump, 'REPLACE')).toBe('+OK\r\n');
          expect(seen(await to.command(all[0], ...all.slice(1)))).toBe(
            seen(await from.command(all[0], ...all.slice(1))),
          );
        }
      }),
      { numRuns: 60, seed: 1 },
    );
  },
);

it.each(['Redis 7', 'the newest Redis'])(
  'DUMP and RESTORE exchange streams with their groups: %s',
  async (version) => {
    if (version !== 'Redis 7' && process.env['NEWEST_REDIS'] === undefined) return;
    const other = version === 'Redis 7' ? redis : await RedisServer.startNewest();
    const peer = await other.connect();
    const long = 'x'.repeat(5000);
    const commands = [
      'XGROUP CREATE s g 0 MKSTREAM',
      ...Array.from({ length: 250 }, (_, i) => `XADD s ${1 + (i >> 2)}-${i} a ${i % 7 ? i : long} b -${i}`),
      'XADD s 99999999999999-18446744073709551615 other text',
      'XREADGROUP GROUP g c COUNT 120 STREAMS s >',
      'XREADGROUP GROUP g d COUNT 3 STREAMS s >',
      'XACK s g 1-0 1-2 2-5',
      'XDEL s 1-1 20-77',
      'XGROUP CREATE s h $',
    ].map((line) => line.split(' '));
    const reads = ['XRANGE s - +', 'XPENDING s g', 'XINFO GROUPS s', 'XINFO STREAM s'];
    const seen = async (one: RespConnection): Promise<string[]> => {
      const replies = await one.pipeline(reads.map((line) => line.split(' ')));
      // How it is kept, and what the newest knows of producers.
      return replies.map((reply) =>
        reply.replace(/^\*\d+|\$\d+\r\n(idmp|pids|iids|radix-tree)-[a-z]+\r\n:\d+\r\n/g, ''),
      );
    };
    for (const [from, to] of [
      [ours, peer],
      [peer, ours],
    ]) {
      await Promise.all([from, to].map((one) => one.command('DEL', 's')));
      await from.pipeline(commands);
      const dump = bulk(await from.command('DUMP', 's'));
      expect(await to.command('RESTORE', 's', '0', dump)).toBe('+OK\r\n');
      expect(await seen(to)).toEqual(await seen(from));
      if (other !== redis) await expectRetriesKnown(from, to);
    }
    peer.close();
    if (other !== redis) await other.stop();
  },
);

/** Entries that were added with IDMPAUTO before the stream moved are not added again behind it. */
async function expectRetriesKnown(from: RespConnection, to: RespConnection): Promise<void> {
  const entries = [
    ['a', 'b'],
    ['ab', ''],
    ['a', 'b', 'a', 'b'],
    ['\xff\0', 'x'.repeat(5000), 'f'.repeat(300), '1', '', ''],
  ];
  const adds = entries.map((texts) => ['XADD', 'auto', 'IDMPAUTO', 'producer', '*', ...texts]);
  await from.command('DEL', 'auto');
  const ids = await from.pipeline(adds);
  await to.command('RESTORE', 'auto', '0', bulk(await from.command('DUMP', 'auto')), 'REPLACE');
  expect(await to.pipeline(adds)).toEqual(ids);
  expect(await to.command('XLEN', 'auto')).toBe(`:${entries.length}\r\n`);
}

it('DUMP and RESTORE exchange a group with more pending entries than a function can take arguments', async () => {
  const fill = `for i = 1, 130000 do redis.call('XADD', 'busy', i, 'f', 'v') end
    redis.call('XGROUP', 'CREATE', 'busy', 'g', 0)
    redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'busy', '>')
    redis.call('XTRIM', 'busy', 'MAXLEN', 0)`;
  await theirs.command('EVAL', fill, '0');
  const before = await theirs.command('XPENDING', 'busy', 'g');
  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ]) {
    const dump = bulk(await from.command('DUMP', 'busy'));
    expect(await to.command('RESTORE', 'busy', '0', dump, 'REPLACE')).toBe('+OK\r\n');
  }
  expect(await theirs.command('XPENDING', 'busy', 'g')).toBe(before);
}, 120_000);

it('RESTORE refuses a damaged dump', async () => {
  await theirs.command('XADD', 'stream', '*', 'a', 'b');
  const stream = bulk(await theirs.command('DUMP', 'stream'));
  for (const dump of ['', 'x', `${stream.slice(0, -1)}?`]) {
    const both = await Promise.all([ours, theirs].map((one) => one.command('RESTORE', 'new', '0', dump)));
    expect(both[0]).toBe(both[1]);
  }
});

it('RESTORE refuses a short dump that expands beyond the longest value', async () => {
  await theirs.command('SETRANGE', 'long', '5000000', 'x');
  const dump = bulk(await theirs.command('DUMP', 'long'));
  expect(dump.length).toBeLessThan(100_000);
  await ours.command('CONFIG', 'SET', 'proto-max-bulk-len', '5000000');
  expect(await ours.command('RESTORE', 'long', '0', dump)).toMatch(/^-ERR string exceeds maximum/);
  await ours.command('CONFIG', 'SET', 'proto-max-bulk-len', '5000001');
  expect(await ours.command('RESTORE', 'long', '0', dump)).toBe('+OK\r\n');
});

it.each(['no', 'yes'])('a node accepts MIGRATE from a Redis with cluster-enabled %s', async (enabled) => {
  const [bus] = await freePorts(1);
  const source = await RedisServer.start('--cluster-enabled', enabled, '--cluster-port', String(bus));
  const client = await source.connect();
  if (enabled === 'yes') {
    await client.command('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    while (!(await client.command('CLUSTER', 'INFO')).includes('cluster_state:ok')) await pause(50);
  }
  for (const key of ['{of}a', '{of}b']) await client.command('SET', key, 'v', 'EX', '1000');
  const to = ['127.0.0.1', String(cluster.nodes[0].port), '', '0', '5000', 'REPLACE'];
  expect(await client.command('MIGRATE', ...to, 'KEYS', '{of}a', '{of}b')).toBe('+OK\r\n');
  expect(await client.command('EXISTS', '{of}a', '{of}b')).toBe(':0\r\n');
  expect(await ours.command('MGET', '{of}a', '{of}b')).toBe('*2\r\n$1\r\nv\r\n$1\r\nv\r\n');
  expect(await ours.command('TTL', '{of}b')).toMatch(/^:(9\d\d|1000)\r\n$/);
  client.close();
  await source.stop();
});

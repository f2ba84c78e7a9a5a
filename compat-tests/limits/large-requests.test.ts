// @module-tag long
// Requests at and beyond what `memory-limit` leaves for one request.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encode, type RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';

const SLOW = { timeout: 120_000 };
const LIMIT = 'and memory-limit 402653184 leaves 89478485 for one request';
const MB = 'v'.repeat(1e6);
const names = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, i) => prefix + i);

describe.each([1, 3])('%i nodes with memory-limit 384mb', (count) => {
  let ring: RingCluster;
  let client: RespConnection;
  /** 32 of these values are more than a script may hold. */
  const value = MB;
  beforeAll(async () => {
    ring = await RingCluster.start(count, { 'memory-limit': '384mb', sharding: 'no' });
    client = await ring.nodes[count - 1].connect();
  });
  afterAll(() => ring.stop());

  /** A single node deletes any number of values at once. A cluster refuses a step that cannot hold them. */
  async function expectDeleted(keys: string[], existing: number): Promise<void> {
    const reply = await client.command('DEL', ...keys);
    if (count === 1) return expect(reply).toBe(`:${existing}\r\n`);
    expect(reply).toContain(LIMIT);
    const replies = await client.pipeline(keys.map((key) => ['DEL', key]));
    expect(replies.filter((one) => one === ':1\r\n')).toHaveLength(existing);
  }

  it('refuse a long command in its place in the pipeline, and name its size', SLOW, async () => {
    const replies = await client.pipeline([
      ['INCR', 'n'],
      ['HSET', 'h', 'f', MB.repeat(20)],
      ['INCR', 'n'],
      ['EXISTS', 'h'],
    ]);
    expect(replies[1]).toMatch(/^-ERR this command of 20000006 bytes .*; nothing was applied/);
    expect(replies.with(1, '')).toEqual([':1\r\n', '', ':2\r\n', ':0\r\n']);
    expect(await client.raw(encode(['SADD', 's', ...names(300_000, '')]))).toContain(LIMIT);
    expect(await client.command('SET', MB.repeat(20), 'a long key')).toContain(LIMIT);
  });

  it.each([
    ['one long command', [['SET', 'b', MB.repeat(20)]]],
    ['many short commands', names(400, 'b').map((key) => ['SET', key, MB.slice(0, 50_000)])],
  ])('abort a transaction that is too large by %s', SLOW, async (_, commands) => {
    const replies = await client.pipeline([
      ['MULTI'],
      ['SET', 'a', '1'],
      ...commands,
      ['SET', 'c', '1'],
      ['EXEC'],
    ]);
    const errors = replies.filter((reply) => reply.startsWith('-'));
    expect(errors).toEqual([
      expect.stringMatching(/^-ERR this transaction of/),
      expect.stringMatching(/^-EXECABORT/),
    ]);
    expect(errors[1]).toContain(LIMIT);
    expect((await client.pipeline([['MULTI'], ['EXISTS', 'a', 'b', 'c'], ['EXEC']]))[2]).toBe('*1\r\n:0\r\n');
  });

  it(
    'refuse to hold too many stored values at once, but send them one by one and delete them',
    SLOW,
    async () => {
      const keys = names(520, 'long');
      const value = MB.slice(0, 60_000);
      const gets = keys.map((key) => ['GET', key]);
      await client.pipeline(keys.map((key) => ['SET', key, value]));
      expect(await client.command('MGET', ...keys)).toContain(LIMIT);
      expect((await client.pipeline([['MULTI'], ['INCR', 'half'], ...gets, ['EXEC']])).at(-1)).toContain(
        LIMIT,
      );
      const sameKey = Array.from({ length: 1100 }, () => gets[0]);
      expect((await client.pipeline([['MULTI'], ['INCR', 'half'], ...sameKey, ['EXEC']])).at(-1)).toContain(
        LIMIT,
      );
      const script = "redis.call('incr', 'half') for i = 0, 519 do redis.call('strlen', 'long' .. i) end";
      expect(await client.command('EVAL', script, '0')).toContain(LIMIT);
      const lengths = (await client.pipeline(gets)).map(({ length }) => length);
      expect(lengths).toEqual(keys.map(() => 60_010));
      await expectDeleted(['half', ...keys], 520);
    },
  );

  it.each([
    ["local t = {} for i = 1, 60 do t[i] = ('x'):rep(1e6) .. i end", 'leaves 44040192 bytes for Lua'],
    ['local t = {} for i = 1, 40 do t[i] = ARGV[1] end return t', 'memory-limit allows 29826161 bytes'],
    ["local s = ARGV[1]:sub(-1e5) for i = 1, 320 do redis.call('set', 'w' .. i, s) end", LIMIT],
    ["for i = 1, 40 do redis.call('rpush', 'w1', ARGV[1]) end", LIMIT],
    ["for i = 1, 40 do redis.call('append', 'w1', ARGV[1]) end", LIMIT],
    ["for i = 1, 100 do redis.call('publish', 'news', ARGV[1]) end", LIMIT],
  ])('end a script that needs too much, and apply nothing of it: %s', SLOW, async (body, why) => {
    const script = `redis.call('incr', 'half') ${body}`;
    expect(await client.command('EVAL', script, '0', MB)).toContain(why);
    expect(await client.command('EXISTS', 'half', 'w1')).toBe(':0\r\n');
  });

  it.each([
    "call('set', 'k', v)",
    "call('setnx', 'k', v)",
    "call('hset', 'k', 'f', v)",
    "call('rpush', 'k', v) call('lpop', 'k')",
    "call('sadd', 'k', v) call('srem', 'k', v)",
    "call('set', 'k' .. i, v) call('del', 'k' .. i)",
    "call('set', 'k' .. i, v) call('rename', 'k' .. i, 'k')",
    "call('del', 'k') call('append', 'k', v)",
  ])('run a script that writes much, but holds little: %s', SLOW, async (round) => {
    const script = `local call, v = redis.call, ARGV[1] for i = 1, 32 do ${round} end return 1`;
    expect(await client.command('EVAL', script, '0', value)).toBe(':1\r\n');
    await client.command('DEL', 'k');
  });

  it("load a script's undeclared keys in portions, and refuse those that cannot fit", SLOW, async () => {
    const keys = names(700, 'hidden');
    await client.pipeline(keys.map((key) => ['SET', key, MB.slice(0, 150_000)]));
    const script =
      "local t = {} for i = 1, ARGV[1] do t[i] = 'hidden' .. i - 1 end return redis.call('del', unpack(t))";
    expect(await client.command('EVAL', script, '0', '700')).toContain(LIMIT);
    expect(await client.command('EVAL', script, '0', '300')).toBe(':300\r\n');
    await expectDeleted(keys, 400);
  });

  it('refuse to pass a long string to a script, but not a part of it', SLOW, async () => {
    await client.command('SETRANGE', 'text', '12000000', 'end');
    const read = (words: string) =>
      client.command('EVAL', `redis.call('incr', 'half') return redis.pcall(${words})`, '1', 'text');
    expect(await read("'get', KEYS[1]")).toContain(LIMIT);
    expect(await client.command('EXISTS', 'half')).toBe(':0\r\n');
    expect(await read("'getrange', KEYS[1], -3, -1")).toBe('$3\r\nend\r\n');
    await client.command('DEL', 'text', 'half');
  });

  it.runIf(count === 3)(
    'refuse an MGET that the leader cannot hold, but no pipelined GET',
    SLOW,
    async () => {
      await client.command('SETRANGE', 'text', '30000000', 'end');
      expect(await client.command('MGET', 'text', 'none')).toContain(LIMIT);
      const replies = await client.pipeline([
        ['APPEND', 'text', '!'],
        ['GET', 'text'],
        ['APPEND', 'text', '?'],
      ]);
      expect(replies.map((reply) => reply.slice(-11))).toEqual([
        ':30000004\r\n',
        '\0\0\0\0\0end!\r\n',
        ':30000005\r\n',
      ]);
      await client.command('DEL', 'text');
    },
  );

  it('count what the scripts of a transaction hold together', SLOW, async () => {
    const fill = (prefix: string): string[] => [
      'EVAL',
      `local v = ('x'):rep(1e5) for i = 1, 200 do redis.call('set', '${prefix}' .. i, v) end`,
      '0',
    ];
    const exec = async (...commands: string[][]) =>
      (await client.pipeline([['MULTI'], ...commands, ['EXEC']])).at(-1);
    expect(await exec(fill('x'), fill('y'))).toContain(LIMIT);
    expect(await exec(fill('x'), fill('x'))).toBe('*2\r\n$-1\r\n$-1\r\n');
  });

  it.runIf(count === 1)('count only the new elements of a stored collection', SLOW, async () => {
    for (const field of names(32, 'f')) await client.command('HSET', 'stored', field, MB);
    const script = "for i = 1, 32 do redis.call('hset', 'stored', 'f0', ARGV[1]) end return 1";
    expect(await client.command('EVAL', script, '0', value)).toBe(':1\r\n');
    await client.command('DEL', 'stored');
  });

  it.runIf(count === 1)('let a long script keep more write commands than Lua has memory', SLOW, async () => {
    const script = "for i = 1, 50 do redis.call('set', 'k', ARGV[1]) end return 1";
    const [, reply] = await client.pipeline([
      ['CONFIG', 'SET', 'busy-reply-threshold', '1'],
      ['EVAL', script, '0', MB],
      ['CONFIG', 'SET', 'busy-reply-threshold', '5000'],
    ]);
    expect(reply).toBe(':1\r\n');
  });

  it('serve clients that send large transactions and KEYS at once', SLOW, async () => {
    const clients = await Promise.all(names(6, '').map(() => ring.nodes[0].connect()));
    const replies = await Promise.all(
      clients.map((one, i) =>
        one.pipeline([
          ['MULTI'],
          ...names(3, `t${i}`).map((key) => ['SET', key, MB]),
          ['EXEC'],
          ['KEYS', `t${i}0`],
        ]),
      ),
    );
    expect(replies.map((some) => some.slice(-2))).toEqual(
      clients.map((_, i) => [`*3\r\n${'+OK\r\n'.repeat(3)}`, `*1\r\n$3\r\nt${i}0\r\n`]),
    );
    for (const one of clients) one.close();
  });
});

describe.each([
  ['512mb', 33],
  ['1gb', 40],
])('three nodes with memory-limit %s', (limit, megabytes) => {
  let ring: RingCluster;
  const value = 'v'.repeat(megabytes << 20);
  const parts = names(megabytes, 'part').map((key) => ['SET', key, value.slice(0, 1 << 20)]);
  const send = async (...commands: string[][]) => (await ring.nodes[1].connect()).pipeline(commands);
  beforeAll(async () => {
    ring = await RingCluster.start(3, { 'memory-limit': limit, sharding: 'no' });
  });
  afterAll(() => ring.stop());

  it(`serve HSET, RPUSH, EVAL and MULTI of ${megabytes} MB`, SLOW, async () => {
    expect(await send(['HSET', 'h', 'f', value], ['RPUSH', 'l', value])).toEqual([':1\r\n', ':1\r\n']);
    expect(await send(['EVAL', "return redis.call('set', KEYS[1], ARGV[1])", '1', 's', value])).toEqual([
      '+OK\r\n',
    ]);
    expect((await send(['MULTI'], ...parts, ['EXEC'])).at(-1)).toBe(
      `*${megabytes}\r\n${'+OK\r\n'.repeat(megabytes)}`,
    );
    expect(await send(['HSTRLEN', 'h', 'f'], ['STRLEN', 's'])).toEqual(Array(2).fill(`:${value.length}\r\n`));
  });

  it('serve a script or a pipeline that reads a long string, cached or not', SLOW, async () => {
    const length = (limit === '1gb' ? 50 : 60) << 20;
    const read =
      limit === '1gb' ? ['EVAL', "return redis.call('get', KEYS[1])", '1', 'long'] : ['GET', 'long'];
    await send(['SETRANGE', 'long', `${length - 1}`, 'x']);
    await ring.nodes[1].process.stop();
    await ring.nodes[1].start();
    await ring.nodes[1].serves();
    for (const count of [1, 2]) {
      const [first, reply] = await send(['INCR', 'n'], read, ['PING']);
      expect([first, reply.slice(0, 9), reply.length]).toEqual([`:${count}\r\n`, `$${length}`, length + 13]);
    }
  });

  it('store a long element in parts, and read it from there after a kill', SLOW, async () => {
    const node = ring.nodes[1];
    await node.process.stop('SIGKILL');
    await node.start();
    await node.serves();
    const [reply] = await send(['KV.AT', 'ONE', 'HGET', 'h', 'f']);
    expect(reply === `$${value.length}\r\n${value}\r\n`).toBe(true);
  });
});

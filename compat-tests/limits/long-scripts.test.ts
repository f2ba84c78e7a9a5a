// @module-tag redis
import { createHash } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { CLUSTERS, type Layout, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';

const REPLY_POLLING = { timeout: 20_000, interval: 10 };
const THRESHOLD_MS = '20';
const ENDLESS = 'local line\nwhile true do end';
const LIBRARY = "#!lua name=long\nredis.register_function('spin', function() while true do end end)";
/** Takes five times the threshold of the processor, however fast that is. */
const LONG = 'local begun = os.clock() while os.clock() < begun + 0.1 do end ';
/** Waits until a client subscribes to `go`. */
const UNTIL_GO = "while redis.call('pubsub', 'numsub', 'go')[2] == 0 do end ";
/** As long or longer, for Redis 7.0 too, which has no `os`. */
const COUNTING = 'for i = 1, 1.5e7 do end ';

/**
 * Scripts that change the collections `set`, `hash`, `list`, `zset` and `copy`, mostly without a look at the
 * replies.
 */
const BULK: Readonly<Record<string, string>> = {
  'all types in turn': `for i = 1, 400 do
      redis.call('sadd', set, i % 70) redis.call('hset', hash, i % 50, i) redis.call('zadd', zset, i, i % 7)
      redis.call(i % 40 < 20 and 'lpush' or 'rpush', list, i, -i)
      if i % 30 == 0 then redis.call('srem', set, i % 11) redis.call('zadd', zset, 'nx', 0, i % 9) end
      if i == 45 then redis.call('sunionstore', copy, set) end
    end return redis.call('scard', set)`,
  'replies that count': "local n = 0 for i = 1, 90 do n = n + redis.call('sadd', set, i % 70) end return n",
  'an error in the middle': "for i = 1, 50 do redis.call('zadd', zset, i == 30 and '1x' or i, i) end",
  'an error that is caught': `redis.call('hset', hash, 1, 1)
    local ok = pcall(function() redis.call('hset', hash, 2, 2, 3) redis.call('hset', hash, 49, 1, 4) end)
    redis.call('rpush', list, tostring(ok))`,
  'an error before an endless loop': "redis.call('sadd', set, 1) redis.call('incr', set) while true do end",
};

/**
 * The calls of scripts that all nodes together have run since the last look. A script runs on the node that
 * leads, which is chosen by chance.
 */
async function takeCalls({ nodes }: RingCluster): Promise<number> {
  let calls = 0;
  for (const node of nodes) {
    const client = await node.connect();
    const [stats] = await client.pipeline([
      ['INFO', 'stats'],
      ['CONFIG', 'RESETSTAT'],
    ]);
    calls += Number(/script_calls_run:(\d+)/.exec(stats)![1]);
    client.close();
  }
  return calls;
}

const upTo = (most: number) => (calls: number) => calls > 0 && calls < most;

function untilBusy(client: RespConnection): Promise<void> {
  return expect.poll(() => client.command('PING'), REPLY_POLLING).toMatch(/^-BUSY /);
}

/** All that is answered around an endless script, or function, which `killer` ends. */
async function killed(
  [caller, other, killer]: readonly RespConnection[],
  kind: 'SCRIPT' | 'FUNCTION',
): Promise<string[]> {
  await caller.command('FUNCTION', 'LOAD', 'REPLACE', LIBRARY);
  // Without keys: a script that is killed while they are fetched has no line to tell.
  const end = caller.command(...(kind === 'SCRIPT' ? ['EVAL', ENDLESS] : ['FCALL', 'spin']), '0');
  await untilBusy(other);
  const lines = [
    'MULTI',
    'GET a',
    'EXEC',
    'FUNCTION STATS',
    'SHUTDOWN SAVE',
    `${kind === 'SCRIPT' ? 'FUNCTION' : 'SCRIPT'} KILL`,
  ];
  const replies = await other.pipeline(lines.map((line) => line.split(' ')));
  replies.push(await killer.command(kind, 'KILL'), await end);
  replies.push(await other.command('PING'), await killer.command(kind, 'KILL'));
  return replies.map((reply) => reply.replace(/(duration_ms\r\n:)\d+/, '$1'));
}

function testsOn(layout: Layout): void {
  const count = layout === 'one node' ? 1 : 3;
  const bySlot = refusesCrossSlot(layout);
  let redis: RedisServer;
  let ring: RingCluster;
  /** Two of the first node, and one of the last. */
  let caller: RespConnection;
  let other: RespConnection;
  let far: RespConnection;

  beforeAll(async () => {
    redis = await RedisServer.start('--busy-reply-threshold', THRESHOLD_MS);
    ring = await startAs(layout, {
      'busy-reply-threshold': THRESHOLD_MS,
    });
    [caller, other, far] = await Promise.all([0, 0, count - 1].map((node) => ring.nodes[node].connect()));
  });
  afterAll(() => Promise.all([redis?.stop(), ring?.stop()]));

  const onAll = (...argv: string[]) => Promise.all(ring.nodes.map((node) => node.command(...argv)));
  /** Only a long script makes the wrong kill say BUSY. */
  const untilLong = () =>
    expect.poll(() => other.command('FUNCTION', 'KILL'), REPLY_POLLING).toMatch(/^-BUSY /);

  it.each(['SCRIPT', 'FUNCTION'] as const)('BUSY and %s KILL are as in Redis', async (kind) => {
    const theirs = await Promise.all([0, 1, 2].map(() => redis.connect()));
    expect(await killed([caller, other, far], kind)).toEqual(await killed(theirs, kind));
    for (const client of theirs) client.close();
  });

  it('an endless script whose commands pause becomes BUSY', async () => {
    await caller.command('CMS.INITBYDIM', 'deep', '50', '20000');
    const items = Array.from({ length: 300 }, (_, i) => String(i));
    const loop = "while true do redis.call('CMS.QUERY', KEYS[1], unpack(ARGV)) end";
    const end = caller.command('EVAL', loop, '1', 'deep', ...items);
    await untilBusy(other);
    expect(await other.command('SCRIPT', 'KILL')).toBe('+OK\r\n');
    expect(await end).toMatch(/killed/);
  });

  it.each([ENDLESS, "while true do redis.call('ping') end"])(
    'an endless script is logged, and writes nothing if it is killed: %j',
    async (loop) => {
      const script = `redis.call('set', KEYS[1], 1) ${loop}`;
      const end = caller.command('EVAL', script, '1', 'never');
      await untilBusy(other);
      if (count > 1) expect(await far.command('GET', 'never')).toBe('$-1\r\n');
      expect(await far.command('SET', 'never', '2')).toMatch(/^-BUSY /);
      const sha = createHash('sha1').update(script).digest('hex');
      await expect
        .poll(() => ring.nodes.map((node) => node.process.output).join(), REPLY_POLLING)
        .toContain(sha);
      expect(await other.command('SCRIPT', 'KILL')).toBe('+OK\r\n');
      expect(await end).toMatch(/^-ERR Script killed/);
      expect(await other.command('GET', 'never')).toBe('$-1\r\n');
    },
  );

  it('a finished script has written and published once, in line with its reply', async () => {
    const subscriber = await ring.nodes[count - 1].connect();
    await subscriber.command('SUBSCRIBE', 'done');
    await caller.command('SADD', '{t}set', ...Array.from({ length: 100 }, (_, i) => `m${i}`));
    const script = `local id = redis.call('xadd', '{t}log', 'maxlen', '~', 9, '*', 'f', '*')
      local taken = redis.call('spop', '{t}set') redis.call('publish', 'done', 'first') ${LONG}
      return {redis.call('incr', KEYS[1]), id, taken}`;
    const [reply, next] = await caller.pipeline([
      ['EVAL', script, '1', '{t}count'],
      ['GET', '{t}count'],
    ]);
    const [, counted, , id, , taken] = reply.split('\r\n');
    expect([counted, next]).toEqual([':1', '$1\r\n1\r\n']);
    expect(await far.command('XRANGE', '{t}log', '-', '+')).toMatch(`*1\r\n*2\r\n$${id.length}\r\n${id}\r\n`);
    expect(await far.command('SISMEMBER', '{t}set', taken)).toBe(':0\r\n');
    expect(await far.command('SCARD', '{t}set')).toBe(':99\r\n');
    await caller.command('PUBLISH', 'done', 'second');
    expect(await subscriber.next()).toContain('first');
    expect(await subscriber.next()).toContain('second');
    subscriber.close();
  });

  it('a transaction with a long script stays atomic, and a read-only script may read any slots', async () => {
    const script = ['EVAL', `${LONG} return redis.call('incr', KEYS[1])`, '1', 'whole'];
    const replies = await caller.pipeline([['MULTI'], ['INCR', 'whole'], ['PING'], script, ['EXEC']]);
    expect(replies.at(-1)).toBe('*3\r\n:1\r\n+PONG\r\n:2\r\n');
    const reads = `${LONG} return redis.call('mget', 'whole', 'nothing')`;
    expect(await caller.command('EVAL_RO', reads, '0')).toBe('*2\r\n$1\r\n2\r\n$-1\r\n');
  });

  it.skipIf(bySlot).each(Object.entries(BULK))('many changes are those of Redis: %s', async (name, body) => {
    const theirs = await redis.connect();
    await theirs.command('CONFIG', 'SET', 'busy-reply-threshold', '0');
    const keys = ['set', 'hash', 'list', 'zset', 'copy'].map((key) => `${name}:${key}`);
    const commands = [
      ['EVAL', `${COUNTING} local set, hash, list, zset, copy = unpack(KEYS) ${body}`, '5', ...keys],
      ['SORT', keys[0]],
      ['HMGET', keys[1], '1', '2', '3', '49'],
      ['LRANGE', keys[2], '0', '-1'],
      ['ZRANGE', keys[3], '0', '-1', 'WITHSCORES'],
      ['SORT', keys[4]],
    ];
    expect(await caller.pipeline(commands)).toEqual(await theirs.pipeline(commands));
    await theirs.command('CONFIG', 'SET', 'busy-reply-threshold', THRESHOLD_MS);
    theirs.close();
  });

  it('a script runs once, and reports each of its changes', async () => {
    const subscriber = await ring.nodes[0].connect();
    await subscriber.command('SUBSCRIBE', '__keyspace@0__:told');
    await onAll('CONFIG', 'SET', 'notify-keyspace-events', 'Ksg');
    await takeCalls(ring);
    const script = `for i = 1, 3 do redis.call('sadd', KEYS[1], i) ${LONG} end redis.call('del', KEYS[1])`;
    await caller.command('EVAL', script, '1', 'told');
    for (const event of ['sadd', 'sadd', 'sadd', 'del']) expect(await subscriber.next()).toContain(event);
    expect(await takeCalls(ring)).toBe(4);
    await onAll('CONFIG', 'SET', 'notify-keyspace-events', '');
    subscriber.close();
  });

  it('a script may use the commands whose effect depends on the time', async () => {
    const theirs = await redis.connect();
    const script = `${COUNTING} local claimed = redis.call('xautoclaim', KEYS[1], 'g', 'second', 0, 0, 'count', 1)
      ${COUNTING} return {claimed, redis.call('xclaim', KEYS[1], 'g', 'third', 0, '2-0')}`;
    const commands = [
      ...['1-0', '2-0'].map((id) => ['XADD', 'claimed', id, 'f', 'v']),
      ...['XGROUP CREATE claimed g 0', 'XREADGROUP GROUP g first STREAMS claimed >'].map((line) =>
        line.split(' '),
      ),
      ['EVAL', script, '1', 'claimed'],
      ['XPENDING', 'claimed', 'g'],
    ];
    expect(await caller.pipeline(commands)).toEqual(await theirs.pipeline(commands));
    theirs.close();
  });

  it('a script sees no key expire between two uses', async () => {
    const script = `redis.call('set', KEYS[1], 'v', 'px', 20) ${LONG} return redis.call('get', KEYS[1])`;
    expect(await caller.command('EVAL', script, '1', 'brief')).toBe('$1\r\nv\r\n');
    expect(await caller.command('GET', 'brief')).toBe('$-1\r\n');
  });

  it('a script sees no expired key return beside a key that it has touched earlier', async () => {
    const script = `redis.call('get', KEYS[1]) ${LONG} ${LONG} ${LONG}
      local late = KEYS[1] .. 'late' return {redis.call('exists', late), redis.call('exists', KEYS[1], late)}`;
    const [, reply] = await caller.pipeline([
      ['SET', '{e}late', 'v', 'PX', '150'],
      ['EVAL', script, '1', '{e}'],
    ]);
    expect(reply).toBe('*2\r\n:0\r\n:0\r\n');
  });

  /** Starts the commands, and returns a function that lets their script end and resolves with the replies. */
  async function paused(client: RespConnection, ...commands: string[][]) {
    await onAll('CONFIG', 'SET', 'busy-reply-threshold', '600000');
    const end = client.pipeline(commands);
    await untilLong();
    return async () => {
      const subscriber = await ring.nodes[0].connect();
      await subscriber.command('SUBSCRIBE', 'go');
      const replies = await end;
      subscriber.close();
      await expect.poll(() => other.command('PUBSUB', 'NUMSUB', 'go'), REPLY_POLLING).toMatch(/:0\r\n$/);
      return replies;
    };
  }

  it('a script may renew a lock that expires meanwhile, which no sweeper or reader finds gone', async () => {
    const script = `redis.call('get', KEYS[1]) ${UNTIL_GO} return redis.call('pexpire', KEYS[1], 60000)`;
    const go = await paused(caller, ['SET', 'lock', 'mine', 'PX', '1000'], ['EVAL', script, '1', 'lock']);
    await wait(2500);
    // A plain read in Dynamo mode asks the replicas, which know nothing of the script.
    const read = layout === 'three Dynamo nodes' ? undefined : far.command('GET', 'lock');
    await wait(50);
    expect(await go()).toEqual(['+OK\r\n', ':1\r\n']);
    expect(await (read ?? far.command('GET', 'lock'))).toContain('$4\r\nmine\r\n');
  });

  it.each([...Array(count).keys()])(
    'a script in a transaction at level ONE through node %i loses no write',
    async (node) => {
      const client = await ring.nodes[node].connect();
      const key = `appended${node}`;
      const transaction = [['MULTI'], ['APPEND', key, 'a'], ['EVAL_RO', UNTIL_GO, '1', key], ['EXEC']];
      await client.command('KV.CONSISTENCY', 'READ', 'ONE', 'WRITE', 'ONE');
      const go = await paused(client, ...transaction);
      const written = far.command('EVAL', "return redis.call('append', KEYS[1], 'b')", '1', key);
      await wait(200);
      expect([(await go())[3], await written]).toEqual(['*2\r\n:1\r\n$-1\r\n', ':2\r\n']);
      expect(await far.command('GET', key)).toBe('$2\r\nab\r\n');
      client.close();
    },
  );

  it('a script that reads at level ONE sees no key change between two uses', async () => {
    const client = await ring.nodes[0].connect();
    const script = `local first = redis.call('get', KEYS[1]) ${UNTIL_GO} return {first, redis.call('get', KEYS[1])}`;
    await client.command('KV.CONSISTENCY', 'READ', 'ONE', 'WRITE', 'ALL');
    await client.command('SET', 'steady', '0');
    const go = await paused(client, ['EVAL_RO', script, '1', 'steady']);
    const written = far.command('EVAL', "return redis.call('incr', KEYS[1])", '1', 'steady');
    await wait(200);
    expect([await go(), await written]).toEqual([['*2\r\n$1\r\n0\r\n$1\r\n0\r\n'], ':1\r\n']);
    client.close();
  });

  it('a script does not delay the eviction of other keys', { tags: ['long'] }, async () => {
    await onAll('CONFIG', 'SET', 'maxmemory-policy', 'volatile-ttl', 'maxmemory', '3mb');
    await caller.command('SET', 'coldest', 'kept', 'EX', '1000');
    const script = `local first = redis.call('get', KEYS[1]) ${UNTIL_GO} return {first, redis.call('set', KEYS[1], 'new', 'get')}`;
    const go = await paused(caller, ['EVAL', script, '1', 'coldest']);
    for (let i = 0; i < 100; i++)
      expect(await other.command('SET', `filler${i}`, 'x'.repeat(60_000), 'EX', '2000')).toBe('+OK\r\n');
    // If the lead moves to the writer's node, the key may be evicted before the script runs anew.
    const values = count === 1 ? ['$4\r\nkept\r\n'] : ['$4\r\nkept\r\n', '$-1\r\n'];
    expect((await go())[0]).toBeOneOf(values.map((value) => `*2\r\n${value}${value}`));
    await onAll('CONFIG', 'SET', 'maxmemory', '0');
  });

  it('a blocked client whose target a script holds stays blocked, even past its timeout', async () => {
    await onAll('CONFIG', 'SET', 'busy-reply-threshold', THRESHOLD_MS);
    const mover = await ring.nodes[count - 1].connect();
    const moved = mover.command('BLMOVE', '{q}source', '{q}target', 'LEFT', 'LEFT', '0');
    await expect.poll(() => far.command('INFO', 'clients'), REPLY_POLLING).toContain('blocked_clients:1');
    const end = caller.command('EVAL', "redis.call('llen', KEYS[1]) while true do end", '1', '{q}target');
    await untilBusy(other);
    const pushed = await far.command('RPUSH', '{q}source', 'job');
    await wait(200);
    await far.command('SCRIPT', 'KILL');
    await end;
    await expect.poll(() => far.command('PING'), REPLY_POLLING).toBe('+PONG\r\n');
    if (pushed.startsWith('-BUSY')) await far.command('RPUSH', '{q}source', 'job');
    expect(await moved).toBe('$3\r\njob\r\n');
    mover.close();
  });

  it("a long function keeps its library's variables", async () => {
    const library = `#!lua name=counting\nlocal runs = 0
      redis.register_function('count', function(keys) runs = runs + 1 ${LONG} return redis.call('incrby', keys[1], runs) end)`;
    await caller.command('FUNCTION', 'LOAD', library);
    const count = ['FCALL', 'count', '1', 'counted'];
    expect(await caller.pipeline([count, count])).toEqual([':1\r\n', ':3\r\n']);
  });

  it('the scripts of several clients end one after the other', async () => {
    await onAll('CONFIG', 'SET', 'busy-reply-threshold', '600000');
    const script = (own: string, theirs: string): string[] => [
      'EVAL',
      `redis.call('incr', KEYS[1]) ${LONG.replace('0.1', '0.7')} return redis.call('incr', '${theirs}')`,
      '1',
      own,
    ];
    const replies = [caller.command(...script('{x}a', '{x}b')), far.command(...script('{x}b', '{x}a'))];
    expect((await Promise.all(replies)).sort()).toEqual([':1\r\n', ':2\r\n']);
    expect(await other.command('MGET', '{x}a', '{x}b')).toBe('*2\r\n$1\r\n2\r\n$1\r\n2\r\n');
  });

  it.skipIf(bySlot)('may be part of a transaction of thousands of commands', async () => {
    const script = ['EVAL', `${LONG} return redis.call('incr', 'many:' .. 'computed')`, '0'];
    const counts = Array.from({ length: 1500 }, () => ['INCR', 'many:computed']);
    const replies = await caller.pipeline([
      ['MULTI'],
      ...counts,
      script,
      ['INCR', 'many:computed'],
      ['EXEC'],
    ]);
    expect(replies.at(-1)).toMatch(/:1500\r\n:1501\r\n:1502\r\n$/);
  });

  it.runIf(count > 1)(
    'the keys of one command are read together, and a sharded cluster holds them to one slot',
    async () => {
      const writes = async (): Promise<number> =>
        Number(/bus_writes:(\d+)/.exec(await caller.command('INFO', 'ringkv'))![1]);
      await caller.command('MSET', '{many}1', 'v', '{many}2000', 'v');
      const before = await writes();
      const script = `${LONG} local keys = {} for i = 1, 2000 do keys[i] = '{many}' .. i end
      return redis.call('del', unpack(keys))`;
      expect(await caller.command('EVAL', script, '1', '{many}')).toBe(':2\r\n');
      expect((await writes()) - before).toBeLessThan(2000);
      const across = `${LONG} return redis.call('del', '{many}1', '{other}1')`;
      expect(await caller.command('EVAL', across, '0')).toContain(bySlot ? 'non local key' : ':0');
    },
  );

  it('later scripts in a pipeline wait for a long script to end', async () => {
    const push = (value: string, before = ''): string[] => [
      'EVAL',
      `${before} return redis.call('rpush', KEYS[1], '${value}')`,
      '1',
      '{order}',
    ];
    const replies = await caller.pipeline([push('a'), push('b'), push('c', LONG), push('d'), push('e')]);
    expect(replies).toEqual([1, 2, 3, 4, 5].map((length) => `:${length}\r\n`));
  });

  it('a transaction with WATCH may change one key very often', async () => {
    const fields = Array.from({ length: 1500 }, (_, i) => ['HSET', 'wide', `${i}`, 'x'.repeat(1000)]);
    await caller.pipeline([['WATCH', 'wide'], ['MULTI'], ...fields]);
    expect((await caller.command('EXEC')).slice(0, 100)).toMatch(/^\*1500\r\n:1/);
  });

  it('a script that loops over many uncached keys does not restart for each', async () => {
    await caller.command('CONFIG', 'SET', 'busy-reply-threshold', '0');
    await takeCalls(ring);
    const script = "for i = 1, 300 do redis.call('strlen', 'cold' .. i) end return 1";
    expect(await caller.command('EVAL_RO', script, '0')).toBe(':1\r\n');
    expect(await takeCalls(ring)).toSatisfy(upTo(3000));
  });

  it('a walk with SCAN finds each key once, in pages of COUNT, and does not run once for each page', async () => {
    await caller.pipeline(Array.from({ length: 3000 }, (_, i) => ['SET', `page:${i}`, 'v']));
    await takeCalls(ring);
    const walk = `local at, steps, keys, largest = ARGV[1], tonumber(ARGV[2]), {}, 0
      repeat
        local page = redis.call('scan', at, 'match', 'page:*', 'count', 20)
        at, steps, largest = page[1], steps - 1, math.max(largest, #page[2])
        for _, key in ipairs(page[2]) do keys[#keys + 1] = key end
      until at == '0' or steps == 0
      return cjson.encode({at = at, largest = largest, keys = keys})`;
    const found: string[] = [];
    let at = '0';
    // The second walk goes on at a cursor from the middle of what the first has read ahead.
    for (const steps of ['30', '1000']) {
      const part = JSON.parse((await caller.command('EVAL_RO', walk, '0', at, steps)).split('\r\n')[1]);
      expect(part.largest).toBeLessThan(40);
      found.push(...part.keys);
      at = part.at;
    }
    expect([at, found.length, new Set(found).size]).toEqual(['0', 3000, 3000]);
    expect(await takeCalls(ring)).toSatisfy(upTo(1000));
  });

  it('before the threshold only the writers of its keys wait', async () => {
    await onAll('CONFIG', 'SET', 'busy-reply-threshold', '600000');
    const script = `local seen = redis.call('get', KEYS[1] .. 'computed') redis.call('set', KEYS[1], 'new') ${UNTIL_GO}
      return redis.call('set', KEYS[1] .. 'computed', seen * 2)`;
    await caller.command('MSET', '{held}', 'old', '{held}computed', '1');
    const end = caller.command('EVAL', script, '1', '{held}');
    await untilLong();
    const writer = await ring.nodes[count - 1].connect();
    const written = writer.command('INCRBY', '{held}computed', '10');
    const others = [
      ['GET', '{held}'],
      ['INCR', '{held}unrelated'],
      ['EVAL', 'return #KEYS', '1', '{held}unrelated'],
    ];
    expect(await other.pipeline(others)).toEqual(['$3\r\nold\r\n', ':1\r\n', ':1\r\n']);
    await far.command('SUBSCRIBE', 'go');
    expect([await end, await written]).toEqual(['+OK\r\n', ':12\r\n']);
    writer.close();
  });

  it('a stopping node ends its long script', async () => {
    await caller.command('CONFIG', 'SET', 'busy-reply-threshold', THRESHOLD_MS);
    const end = caller.command('EVAL', ENDLESS, '0');
    await untilBusy(other);
    await ring.nodes[0].process.stop('SIGTERM');
    expect(await end).toMatch(/^-ERR the node is stopping; nothing of the script was applied/);
  });
}

describe('long scripts on one node', { tags: ['long'] }, () => testsOn('one node'));
describeOn(CLUSTERS, 'long scripts on %s', testsOn);

// @module-tag redis
// A flush among other commands of a transaction or script. The simulator has the scenes with faults.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startAs } from '../harness/layouts.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';

type Commands = readonly (readonly string[])[];

const lines = (text: string): Commands => text.split(';').map((line) => line.trim().split(' '));
const multi = (text: string): Commands => lines(`MULTI; ${text}; EXEC`);
const script = (body: string): Commands => [['EVAL', body.replaceAll('call(', 'redis.call('), '0']];

const members = (name: string): string[] => Array.from({ length: 6000 }, (_, i) => `${name} ${i}`.padEnd(40));
const FILL: Commands = [
  ...lines('FLUSHALL; SELECT 1; SET kept 1; SELECT 0; SET a old; SET n 10; HSET h old 1'),
  ['SADD', 'big', ...members('old')],
  ['SET', 'long', 'old '.repeat(200_000)],
];

const CASES: Record<string, Commands> = {
  'writes behind it': multi('FLUSHDB; SET a new; INCR n; HSET h new 1; APPEND long new; SADD big new'),
  'writes before it': multi('SET b 1; INCR n; SADD big more; GET a; FLUSHDB ASYNC; GET a; EXISTS b big'),
  'two flushes': multi('FLUSHDB; INCR n; SELECT 1; FLUSHDB; INCR kept; SELECT 0; INCR n'),
  'all databases': multi('SET b 1; FLUSHALL SYNC; SET c 1'),
  'a wrong argument': multi('SET b 1; FLUSHDB NOW; GET a'),
  'a walk before it': multi('DBSIZE; FLUSHDB; DBSIZE; KEYS *'),
  'a walk before it, and keys': [['WATCH', 'a'], ...multi('DBSIZE; FLUSHDB; SET new 1; DBSIZE')],
  'large values that leave before it': multi('MOVE big 1; MOVE long 1; FLUSHDB; SET big x'),
  'large values that are copied before it': multi('COPY big {big}b DB 1; COPY long {long}l DB 1; FLUSHDB'),
  'a large value that moves in behind it': multi('MOVE big 1; FLUSHDB; SELECT 1; MOVE big 0; SELECT 0'),
  'a large value made anew': [['MULTI'], ['FLUSHDB'], ['SADD', 'big', ...members('new')], ['EXEC']],
  'a long transaction': multi(`${'INCR n; '.repeat(700)} FLUSHDB ${'; INCR n'.repeat(700)}`),
  'a watched key': [['WATCH', 'a'], ['FLUSHDB'], ...multi('SET a new')],
  'a watched key that was missing': [['WATCH', 'none'], ['FLUSHDB'], ...multi('FLUSHALL; SET a new')],
  'a script': script(`return { call('get', 'a'), call('flushdb'), call('get', 'a'), call('incr', 'n') }`),
  'a script that selects': script(`call('select', 1) call('flushdb') return call('set', 'b', 1)`),
  'a script that walks': script(`call('set', 'b', 1) call('flushall') local none = call('randomkey')
    call('set', 'a', 1) return { none, call('dbsize'), call('keys', '*'), call('scan', 0), call('randomkey') }`),
  'a script that fails behind it': script(
    `call('flushdb') call('set', 'b', 'x') return redis.pcall('incr', 'b')`,
  ),
  'a long script': script(`call('incr', 'n') call('flushdb') for i = 1, 60000 do call('incr', 'n') end`),
  'a script in a transaction': [['MULTI'], ['FLUSHDB'], ...script(`return call('incr', 'n')`), ['EXEC']],
  'a script that only reads': [['EVAL_RO', `return redis.pcall('flushdb').err:match('Write commands')`, '0']],
};

async function run(server: RingNode | RedisServer, commands: Commands): Promise<string[]> {
  const client = await server.connect();
  const replies: string[] = [];
  for (const argv of commands) replies.push(await client.command(...argv));
  client.close();
  return replies;
}

/** With `level`, each key is read from the node's own records. */
async function contents(server: RingNode | RedisServer, ...level: string[]): Promise<unknown[]> {
  const client = await server.connect();
  const found: unknown[] = [];
  for (const db of ['0', '1']) {
    await client.command('SELECT', db);
    for (const key of (parseReply(await client.command('KEYS', '*')) as string[]).sort()) {
      const type = parseReply(await client.command('TYPE', key)) as string;
      const value = parseReply(
        await client.command(...level, { set: 'SMEMBERS', hash: 'HGETALL' }[type] ?? 'GET', key),
      );
      found.push([db, key, Array.isArray(value) ? value.sort().join() : value]);
    }
  }
  client.close();
  return found;
}

const LAYOUTS = ['one node', 'three nodes', 'three sharded nodes'] as const;

describe.each(LAYOUTS)('on %s, a flush is as in Redis', (layout) => {
  const hasShards = layout === 'three sharded nodes';
  let redis: RedisServer;
  let cluster: RingCluster;
  beforeAll(async () => {
    [redis, cluster] = await Promise.all([RedisServer.start(), startAs(layout)]);
  });
  afterAll(() => Promise.all([redis.stop(), cluster.stop()]));

  async function expectSame(commands: Commands, via: number): Promise<void> {
    const all = [...FILL, ...commands];
    expect(await run(cluster.nodes[via % cluster.nodes.length], all)).toEqual(await run(redis, all));
    expect(await contents(cluster.nodes[0])).toEqual(await contents(redis));
  }

  async function expectSameOnEachNode(): Promise<void> {
    const expected = await contents(redis);
    for (const node of cluster.nodes) {
      await expect.poll(() => node.command('INFO', 'memory')).toContain('lazyfree_pending_objects:0\r');
      await expect.poll(() => contents(node, 'KV.AT', 'ONE')).toEqual(expected);
    }
  }

  // With shards a script cannot flush.
  const names = Object.keys(CASES).filter(
    (name) => !hasShards || !/redis\.call\('flush/.test(String(CASES[name])),
  );
  it.each(names.map((name, i) => [name, i] as const))('with %s', async (name, i) => {
    await expectSame(CASES[name], i);
    await expectSameOnEachNode();
  });

  if (layout === 'one node')
    it('behind a SWAPDB', async () => {
      const flushes = script(`call('flushdb') return call('incr', 'n')`);
      await expectSame(multi('SET b 0; SWAPDB 0 1; SET b 1; GET kept; SWAPDB 0 x; INCR b'), 0);
      await expectSame([...lines('MULTI; SET b 0; SWAPDB 0 1'), ...flushes, ['EXEC']], 0);
      await expectSame(multi('SWAPDB 0 1; FLUSHDB'), 0);
    });

  it('after a restart, with the pages that a moved value took along', async () => {
    await expectSame(CASES['large values that leave before it'], 1);
    await expectSameOnEachNode();
    await Promise.all(cluster.nodes.map((node) => node.process.stop()));
    await cluster.startAll();
    await expectSameOnEachNode();
    for (const node of cluster.nodes)
      expect(await node.command('INFO', 'everything')).toContain('corrupt_records:0\r');
  });

  if (!hasShards)
    it('drops the search indexes, in the order of the commands', async () => {
      const create = (name: string): string => `FT.CREATE ${name} ON HASH SCHEMA f TEXT`;
      for (const node of cluster.nodes) {
        const indexesAfter = async (commands: Commands): Promise<unknown> =>
          parseReply(
            (await run(node, [...lines(`FLUSHALL; ${create('old')}`), ...commands, ['FT._LIST']])).at(-1)!,
          );
        expect(await indexesAfter(multi(`SET a 1; FLUSHDB; ${create('new')}`))).toEqual(['new']);
        expect(await indexesAfter(multi(`SET a 1; ${create('new')}; FLUSHDB`))).toEqual([]);
        expect(await indexesAfter(script(`return call('flushall')`))).toEqual([]);
        expect(await indexesAfter(script(`call('select', 1) return call('flushdb')`))).toEqual(['old']);
      }
    });
});

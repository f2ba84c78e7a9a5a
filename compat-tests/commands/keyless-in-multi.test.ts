// @module-tag redis
// Commands without keys run in their place in a transaction. A real Redis gives the right replies.
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { slotOf } from '../../cluster/ring/slot.js';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

type Commands = readonly (readonly string[])[];

const BODY = "return redis.call('incr', KEYS[1])";
const library = (value: number): string =>
  `#!lua name=lib\nredis.register_function('f', function(keys) return redis.call('incrby', keys[1], ${value}) end)`;
/** The words that stand for texts with spaces. */
const TEXTS: Record<string, string> = {
  BODY,
  SHA: createHash('sha1').update(BODY).digest('hex'),
  LIB1: library(1),
  LIB2: library(200),
  NIL: "return {redis.call('get', KEYS[1]), false}",
  SLOT: String(slotOf('t')),
  COUNT_SLOT: "redis.call('set', KEYS[1], 1) return redis.call('cluster', 'countkeysinslot', ARGV[1])",
  TELL: "redis.call('set', KEYS[1], 1) return redis.call('publish', 'news', 'script')",
};

const lines = (text: string): Commands =>
  text.split(';').map((line) =>
    line
      .trim()
      .split(' ')
      .map((word) => TEXTS[word] ?? word),
  );
const multi = (text: string): string => `MULTI; ${text}; EXEC`;
/** The reply of HELLO names the server. Only its first line, which shows the protocol, is compared. */
const GREETING = /([*%]\d+\r\n)\$6\r\nserver\r\n.*?modules\r\n.*?(?=_\r\n|\$-1\r\n)/gs;
const RESET = 'FLUSHALL; SCRIPT FLUSH; FUNCTION FLUSH';

const IN_ONE_SLOT: Record<string, string> = {
  walks: multi(
    'DBSIZE; RANDOMKEY; SET {t}a 1; KEYS *; DBSIZE; RANDOMKEY; SCAN 0 COUNT 1000; DEL {t}a; DBSIZE; KEYS *',
  ),
  'walks of stored keys': `SET {t}a 1; ${multi('KEYS *; RENAME {t}a {t}b; KEYS *; RANDOMKEY; SET {t}c 1; DBSIZE')}`,
  'walks behind a SELECT': multi(
    'SET {t}a 1; SELECT 1; DBSIZE; SET {t}b 1; KEYS *; SELECT 0; KEYS *; DEL {t}a',
  ),
  'walks with a watched key': `WATCH {t}a; ${multi('DBSIZE; SET {t}a 1; DBSIZE; SET {t}b 1')}`,
  'walks in a long transaction': multi(`DBSIZE; ${'INCR {t}a; '.repeat(1100)} DBSIZE; DEL {t}a`),
  'a flush without keys': `SET {t}a 1; ${multi('DBSIZE; FLUSHDB; DBSIZE')}`,
  'SCRIPT LOAD': multi(
    'SCRIPT EXISTS SHA; EVALSHA SHA 1 {t}a; SCRIPT LOAD BODY; EVALSHA SHA 1 {t}a; SCRIPT EXISTS SHA',
  ),
  'SCRIPT FLUSH': `SCRIPT LOAD BODY; ${multi('EVALSHA SHA 1 {t}a; SCRIPT FLUSH; EVALSHA SHA 1 {t}a; EVAL BODY 1 {t}a; SCRIPT EXISTS SHA')}; EVALSHA SHA 1 {t}a`,
  'FUNCTION LOAD': multi(
    'FCALL f 1 {t}a; FUNCTION LOAD LIB1; FCALL f 1 {t}a; FCALL f 1 {t}a; FUNCTION LOAD LIB2; FCALL f 1 {t}a; FUNCTION LOAD REPLACE LIB2; FCALL f 1 {t}a',
  ),
  'FUNCTION DELETE': `FUNCTION LOAD LIB1; ${multi('FCALL f 1 {t}a; FUNCTION DELETE lib; FCALL f 1 {t}a; FUNCTION LIST')}`,
  'an aborted FUNCTION LOAD': `WATCH {t}a; SET {t}a 1; ${multi('FUNCTION LOAD LIB1; FCALL f 1 {t}a')}; FUNCTION LIST`,
  'a change of users': multi('SET {t}a 1; ACL SETUSER ann on; ACL USERS; ACL DELUSER ann; ACL USERS'),
  'walks between slots': multi('DBSIZE; SET a 1; DBSIZE; SET b 1; DBSIZE; DEL a; KEYS *; DEL b'),
  HELLO: multi(
    'GET {t}a; HELLO 3; GET {t}a; HSET {t}h f v; HGETALL {t}h; EVAL NIL 1 {t}a; CLIENT GETNAME; HELLO 4; GET {t}a; HELLO 2; GET {t}a',
  ),
  'HELLO between slots': `${multi('GET a; HELLO 3; GET b; GET a; SET b 1; RANDOMKEY')}; GET a`,
  'HELLO in a long transaction': multi(`GET {t}a; HELLO 3; ${'GET {t}a; '.repeat(1100)} HELLO 2; GET {t}a`),
  'INFO before the writes': multi('GET {t}a; INFO keyspace; SET {t}a 1; EVAL BODY 1 {t}b'),
  'a library between slots': multi('SET a 1; FUNCTION LOAD LIB1; FCALL f 1 a; FCALL f 1 b'),
};
const IN_ONE_ORDER: Record<string, string> = {
  'a flush between keys': multi('SET a 1; DBSIZE; FLUSHDB; DBSIZE; SET b 1; KEYS *; FLUSHALL; SET c 1'),
};
const ON_ONE_NODE: Record<string, string> = {
  'INFO between writes': multi(
    'SET a 1; INFO keyspace; SET b 1; INFO keyspace; DEL a b; INFO keyspace; SET c 1',
  ),
  SWAPDB: `SET a 1; ${multi('KEYS *; SWAPDB 0 1; KEYS *; SET b 1; EVAL BODY 1 b; DBSIZE; SELECT 1; KEYS *; GET a')}; GET a; SWAPDB 0 1`,
};

async function repliesOf(server: Pick<RingNode, 'connect'>, text: string): Promise<string[]> {
  const client = await server.connect();
  await client.pipeline(lines(RESET));
  const replies = await client.pipeline(lines(text));
  client.close();
  return replies.filter((reply) => reply !== '+QUEUED\r\n').map((reply) => reply.replace(GREETING, '$1'));
}

describe.each(LAYOUTS)('%s', (layout) => {
  let redis: RedisServer;
  let ring: RingCluster;

  beforeAll(async () => {
    [redis, ring] = await Promise.all([RedisServer.start(), startAs(layout)]);
  });
  afterAll(() => Promise.all([redis?.stop(), ring?.stop()]));

  const cases = {
    ...IN_ONE_SLOT,
    ...(layout !== 'three Dynamo nodes' && IN_ONE_ORDER),
    ...(layout === 'one node' && ON_ONE_NODE),
  };
  // At least one of two nodes has to forward the transaction.
  it.each(Object.entries(cases))('%s', async (_, text) => {
    const right = await repliesOf(redis, text);
    for (const node of ring.nodes.slice(0, 2)) expect(await repliesOf(node, text)).toEqual(right);
  });

  it.each([
    ['INFO cannot count', 'SET {t}a 1; INFO; EVAL BODY 1 {t}a'],
    ['ACL SETUSER cannot take', 'SET {t}a 1; ACL SETUSER default -incr; INCR {t}a'],
    ['HELLO with AUTH cannot change', 'SET {t}a 1; HELLO 3 AUTH default any; GET {t}a'],
  ])('refuses whole where %s', async (reason, text) => {
    expect((await repliesOf(ring.nodes[0], `${multi(text)}; GET {t}a`)).slice(1)).toEqual([
      expect.stringMatching(`^-EXECABORT .*${reason}`),
      '$-1\r\n',
    ]);
  });

  it('messages keep their order with those of scripts, and with keyspace events', async () => {
    const text = multi(
      'PUBLISH news first; EVAL TELL 1 {t}a; PUBLISH news third; DEL {t}a; PUBLISH news last',
    );
    async function heard(
      server: RedisServer | RingNode,
      subscribed: RedisServer | RingNode,
    ): Promise<string[]> {
      await repliesOf(server, 'CONFIG SET notify-keyspace-events Eg');
      const listener = await subscribed.connect();
      await listener.command('PSUBSCRIBE', '*');
      const all = await repliesOf(server, text);
      for (let i = 0; i < 5; i++) all.push(await listener.next());
      await listener.command('PUNSUBSCRIBE');
      listener.close();
      return all.slice(-5);
    }
    const right = await heard(redis, redis);
    for (const node of ring.nodes.slice(0, 2)) expect(await heard(node, node)).toEqual(right);
  });
});

describe.each(LAYOUTS.slice(0, 3))('%s, beside a Redis Cluster', (layout) => {
  let redis: RedisServer;
  let ring: RingCluster;

  beforeAll(async () => {
    const [bus] = await freePorts(1);
    [redis, ring] = await Promise.all([
      RedisServer.start('--cluster-enabled', 'yes', '--cluster-port', String(bus)),
      startAs(layout, { 'cluster-client-port': '0' }),
    ]);
    await redis.command('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await becomes(redis, ['CLUSTER', 'INFO'], /cluster_state:ok/);
  });
  afterAll(() => Promise.all([redis?.stop(), ring?.stop()]));

  const [count, list] = ['CLUSTER COUNTKEYSINSLOT', 'CLUSTER GETKEYSINSLOT'];
  it.each([
    `SET other 1; ${multi(`${count} SLOT; SET {t}a 1; ${count} SLOT; ${list} SLOT 9; ${list} SLOT 0; ${count} 1; ${list} 1 9; ${count} x; ${list} SLOT -1; SET {t}b 1`)}`,
    `MSET {t}a 1 {t}b 1 {t}c 1; ${multi(`DEL {t}a {t}b; ${list} SLOT 1; SET {t}a 1; DEL {t}c; ${list} SLOT 1; DEL {t}a`)}`,
    'EVAL COUNT_SLOT 1 {t}a SLOT',
    `SET {t}a 1; ${multi(`${count} SLOT; FLUSHALL; ${count} SLOT; ${list} SLOT 1`)}`,
  ])('the keys of a slot are counted and listed in their place: %#', async (text) => {
    const right = await repliesOf(redis, text);
    for (const node of ring.nodes.slice(0, 2)) expect(await repliesOf(node, text)).toEqual(right);
  });

  it('a walk on the port for cluster clients comes before a later flush', async () => {
    const text = `SET {t}a 1; ${multi('KEYS *; RANDOMKEY; DBSIZE; FLUSHALL; DBSIZE')}`;
    const masters = await Promise.all(ring.nodes.map((node) => node.asMaster()));
    const replies = await Promise.all(masters.map((master) => master.command('EXISTS', '{t}a')));
    const master = masters[replies.findIndex((reply) => !reply.startsWith('-MOVED'))];
    await ring.nodes[0].command('FLUSHALL');
    expect(await repliesOf(master, text)).toEqual(await repliesOf(redis, text));
  });
});

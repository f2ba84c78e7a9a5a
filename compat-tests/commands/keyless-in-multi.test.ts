// @module-tag redis
// Commands without keys run in their place in a transaction. A real Redis gives the right replies.
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAYOUTS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';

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
  'a library between slots': multi('SET a 1; FUNCTION LOAD LIB1; FCALL f 1 a; FCALL f 1 b'),
};
const UNSHARDED: Record<string, string> = {
  'a flush between keys': multi('SET a 1; DBSIZE; FLUSHDB; DBSIZE; SET b 1; KEYS *; FLUSHALL; SET c 1'),
};
const ON_ONE_NODE: Record<string, string> = {
  SWAPDB: `SET a 1; ${multi('KEYS *; SWAPDB 0 1; KEYS *; SET b 1; EVAL BODY 1 b; DBSIZE; SELECT 1; KEYS *; GET a')}; GET a; SWAPDB 0 1`,
};

describe.each(LAYOUTS)('%s', (layout) => {
  let redis: RedisServer;
  let ring: RingCluster;

  beforeAll(async () => {
    [redis, ring] = await Promise.all([RedisServer.start(), startAs(layout)]);
  });
  afterAll(() => Promise.all([redis?.stop(), ring?.stop()]));

  async function repliesOf(server: RedisServer | RingNode, text: string): Promise<string[]> {
    const client = await server.connect();
    await client.pipeline(lines(RESET));
    const replies = await client.pipeline(lines(text));
    client.close();
    return replies.filter((reply) => reply !== '+QUEUED\r\n');
  }

  const cases = {
    ...IN_ONE_SLOT,
    ...(!refusesCrossSlot(layout) && UNSHARDED),
    ...(layout === 'one node' && ON_ONE_NODE),
  };
  // At least one of two nodes has to forward the transaction.
  it.each(Object.entries(cases))('%s', async (_, text) => {
    const right = await repliesOf(redis, text);
    for (const node of ring.nodes.slice(0, 2)) expect(await repliesOf(node, text)).toEqual(right);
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

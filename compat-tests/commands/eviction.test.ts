// @module-tag redis
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { startAs } from '../harness/layouts.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, settles, until } from '../harness/waiting.js';

const VALUE = 'v'.repeat(100);
const BOUND = 100_000;
/** With these the LFU counter counts every use, and never decays. */
const COUNTING = { 'lfu-log-factor': '0', 'lfu-decay-time': '0' };
const OK = '+OK\r\n';

let cluster: RingCluster;
const open: RespConnection[] = [];

async function connect(server: RingNode | RedisServer): Promise<RespConnection> {
  open.push(await server.connect());
  return open.at(-1)!;
}

async function stop(): Promise<void> {
  for (const connection of open.splice(0)) connection.close();
  await cluster?.stop();
}

async function figure(node: RingNode, name: string): Promise<number> {
  return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await node.command('INFO'))?.[1]);
}

const bytesOn = (node: RingNode): Promise<number> => figure(node, 'used_memory_dataset');

async function bound(server: RingNode | RedisServer, bytes: number, policy: string): Promise<void> {
  expect(await server.command('CONFIG', 'SET', 'maxmemory', String(bytes), 'maxmemory-policy', policy)).toBe(
    OK,
  );
}

function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

async function write(
  node: RingNode,
  keys: readonly string[],
  more = (_: number): string[] => [],
): Promise<void> {
  const replies = await (await connect(node)).pipeline(keys.map((key, i) => ['SET', key, VALUE, ...more(i)]));
  expect(new Set(replies)).toEqual(new Set([OK]));
}

async function existing(node: RingNode, keys: readonly string[]): Promise<number> {
  return parseReply(await node.command('EXISTS', ...keys)) as number;
}

const within = (node: RingNode, bytes: number): Promise<number> =>
  settles(
    () => bytesOn(node),
    (used) => used <= bytes,
  );

async function reset(): Promise<void> {
  for (const node of cluster.nodes) await bound(node, 0, 'noeviction');
  await cluster.nodes[0].command('FLUSHALL');
  for (const node of cluster.nodes) await node.command('CONFIG', 'RESETSTAT');
}

describe('one node', () => {
  let node: RingNode;
  beforeAll(async () => {
    cluster = await startAs('one node', COUNTING);
    [node] = cluster.nodes;
  });
  beforeEach(reset);
  afterAll(stop);

  it('knows its live bytes after a clean stop, a crash, a delete and an expiry', async () => {
    await node.command('SET', 'key', VALUE);
    const ofString = await bytesOn(node);
    expect(ofString).toBe(64 + 'key'.length + VALUE.length);
    await node.command('HSET', 'small', 'field', VALUE);
    await node.command('HSET', 'large', ...names('field', 2000).flatMap((field) => [field, VALUE]));
    await node.command('HEXPIRE', 'large', '9999', 'FIELDS', '1', 'field7');
    await node.command('RPUSH', 'list', ...names(VALUE, 300));
    const all = await bytesOn(node);
    expect(all).toBeGreaterThan(2300 * VALUE.length);
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await node.process.stop(signal);
      await cluster.startAll();
      await until(async () => (await bytesOn(node)) === all);
    }
    await node.command('DEL', 'small', 'list');
    await node.command('PEXPIRE', 'large', '1');
    expect(await within(node, ofString)).toBe(ofString);
    await node.command('FLUSHALL');
    expect(await bytesOn(node)).toBe(0);
  });

  it('evicts by the expiry that a key has after it was prolonged', async () => {
    const [node] = cluster.nodes;
    const [long, short] = [names('long', 2000), names('short', 2000)];
    await bound(node, 0, 'noeviction');
    await node.command('FLUSHALL');
    await write(node, long, () => ['EX', '100']);
    await write(node, long, () => ['EX', '1000000']);
    await write(node, short, () => ['EX', '1000']);
    const most = Math.floor(0.9 * (await bytesOn(node)));
    await bound(node, most, 'volatile-ttl');
    await settles(
      () => bytesOn(node),
      (bytes) => bytes <= most,
    );
    expect(await node.command('EXISTS', ...long)).toBe(':2000\r\n');
    await node.command('FLUSHALL');
  });

  it('keeps its bound under a pipeline, and the keys that are read', async () => {
    await bound(node, BOUND, 'allkeys-lfu');
    const hot = names('hot', 50);
    await write(node, hot);
    await node.command('MGET', ...hot, ...hot);
    await write(node, names('cold', 6000));
    expect(await within(node, BOUND)).toBeGreaterThan(0.9 * BOUND);
    expect(await existing(node, hot)).toBe(hot.length);
    const size = async (): Promise<number> => parseReply(await node.command('DBSIZE')) as number;
    await until(async () => (await figure(node, 'evicted_keys')) + (await size()) === 6050);
  });

  it('evicts the keys that expire next under volatile-ttl, and none without an expiry', async () => {
    const [lasting, cached] = [names('lasting', 100), names('cached', 1000)];
    await write(node, lasting);
    await write(node, cached, (i) => ['EX', String(1_000_000 - 100 * i)]);
    await bound(node, BOUND, 'volatile-ttl');
    await within(node, BOUND);
    expect(await existing(node, [...lasting, ...cached.slice(0, 400)])).toBe(500);
    expect(await existing(node, cached.slice(500))).toBe(0);
  });

  it.each(['volatile-lru', 'volatile-lfu', 'volatile-lrm', 'volatile-random'])(
    'finds the few keys with an expiry under %s, and then stops',
    async (policy) => {
      await write(node, names('lasting', 200));
      const lastingBytes = await bytesOn(node);
      await write(node, names('cached', 20), () => ['EX', '9999']);
      await bound(node, 1, policy);
      expect(await within(node, lastingBytes)).toBe(lastingBytes);
      expect(await existing(node, names('lasting', 200))).toBe(200);
    },
  );

  it('evicts no more large collections than it has to', async () => {
    const client = await connect(node);
    await client.pipeline(names('hash', 20).map((key) => ['HSET', key, 'field', 'v'.repeat(30_000)]));
    await bound(node, 470_000, 'allkeys-lrm');
    await within(node, 470_000);
    expect(await existing(node, names('hash', 20))).toBe(15);
  });

  it.runIf(process.env['NEWEST_REDIS'])('counts uses as Redis does', async () => {
    const redis = await RedisServer.startNewest(
      ...Object.entries(COUNTING).flatMap(([name, value]) => [`--${name}`, value]),
    );
    const uses =
      `SET k 1; GET k; SET k 2; SET k 3 NX; EXISTS k; TYPE k; TTL k; PEXPIRETIME k; TOUCH k; STRLEN k; INCR k
      OBJECT ENCODING k; EXPIRE k 999; MGET k k; LLEN k; EVAL return(redis.call('GET',KEYS[1])) 1 k; EVAL return(1) 1 k
      CLIENT NO-TOUCH ON; GET k; TOUCH k; CLIENT NO-TOUCH OFF; OBJECT IDLETIME k; DEL k; GET k; SET k 1`.split(
        /\s*[;\n]\s*/,
      );
    const play = async (server: RingNode | RedisServer): Promise<string[]> => {
      const client = await connect(server);
      const told: string[] = [];
      const tell = async (line: string): Promise<number> =>
        told.push(`${line} ${await client.command(...line.split(' '))}`);
      await bound(server, 1 << 30, 'allkeys-lfu');
      for (const line of uses) {
        await client.command(...line.split(' '));
        told.push(`${line} ${await client.command('OBJECT', 'FREQ', 'k')}`);
      }
      await tell('OBJECT IDLETIME k');
      const dump = parseReply(await client.command('DUMP', 'k')) as string;
      await client.command('RESTORE', 'often', '0', dump, 'FREQ', '100');
      await tell('OBJECT FREQ often');
      for (const policy of ['allkeys-lru', 'allkeys-lrm']) {
        await bound(server, 1 << 30, policy);
        await client.command('RESTORE', policy, '0', dump, 'IDLETIME', '100500');
        for (const command of ['EXISTS', 'GET', 'INCR']) {
          await client.command(command, policy);
          const idle = parseReply(await client.command('OBJECT', 'IDLETIME', policy)) as number;
          told.push(`${policy} ${command} ${Math.floor(idle / 1000)}`);
        }
      }
      return told;
    };
    try {
      expect(await play(node)).toEqual(await play(redis));
    } finally {
      await redis.stop();
    }
  });
});

describe('three nodes', () => {
  beforeAll(async () => {
    cluster = await startAs('three nodes', COUNTING);
  });
  beforeEach(reset);
  afterAll(stop);

  it('count key accesses on all nodes, except those of clients with NO-TOUCH', async () => {
    const { nodes } = cluster;
    await bound(nodes[0], BOUND, 'allkeys-lfu');
    await write(nodes[0], ['used', 'unused']);
    for (const node of nodes) await becomes(node, ['OBJECT', 'IDLETIME', 'used'], /^-ERR An LFU/);
    for (const node of nodes) await bound(node, BOUND, 'allkeys-lfu');
    for (const node of nodes) {
      const client = await connect(node);
      await client.command('CLIENT', 'NO-TOUCH', 'ON');
      await client.pipeline([
        ['GET', 'unused'],
        ['APPEND', 'unused', 'x'],
        ['MULTI'],
        ['APPEND', 'unused', 'x'],
        ['EXEC'],
      ]);
      await node.command('GET', 'used');
    }
    for (const node of nodes) await becomes(node, ['OBJECT', 'FREQ', 'used'], /^:8\r/);
    for (const node of nodes) expect(await node.command('OBJECT', 'FREQ', 'unused')).toBe(':5\r\n');
  });

  it('tell subscribers and tracking clients of an evicted key', async () => {
    const [first, second, third] = cluster.nodes;
    await second.command('CONFIG', 'SET', 'notify-keyspace-events', 'Ege');
    const [subscriber, tracker] = [await connect(second), await connect(third)];
    await write(first, ['key']);
    await first.command('SET', 'probe', '1');
    await subscriber.command('PSUBSCRIBE', '__keyevent@0__:*');
    // Once an event has come, the coordinator knows of the subscriber.
    let hasHeard = false;
    void subscriber.next().then(() => {
      hasHeard = true;
    });
    await until(async () => (await first.command('EXPIRE', 'probe', '9999')) === ':1\r\n' && hasHeard);
    await tracker.command('HELLO', '3');
    await tracker.command('CLIENT', 'TRACKING', 'ON');
    await tracker.command('GET', 'key');
    await bound(first, 1, 'allkeys-random');
    let event = await subscriber.next();
    while (event.endsWith('probe\r\n')) event = await subscriber.next();
    expect(parseReply(event)).toEqual(['pmessage', '__keyevent@0__:*', '__keyevent@0__:evicted', 'key']);
    await until(async () => (await tracker.next()).startsWith('>2\r\n$10\r\ninvalidate'));
  });

  it('evict the same keys, and no more than one node would', async () => {
    const { nodes } = cluster;
    for (const node of nodes) await bound(node, BOUND, 'allkeys-lru');
    await Promise.all(nodes.map((node, i) => write(node, names(`key${i}:`, 700))));
    const sizes = await settles(
      () => Promise.all(nodes.map(bytesOn)),
      (all) => new Set(all).size === 1 && all[0] <= BOUND,
    );
    expect(sizes[0]).toBeGreaterThan(BOUND / 2);
  });
});

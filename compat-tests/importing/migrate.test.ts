// @module-tag redis

import { exec } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { parseReply, type Reply } from '../harness/replies.js';
import { RedisServer, RingCluster } from '../harness/servers.js';

const HOST = '127.0.0.1';
/** The path of `valkey-server`, 9 or later. */
const VALKEY = process.env['VALKEY'];
const FILL: readonly (readonly string[])[] = [
  ['SET', '{m}string', 'a\0b\xff'],
  ['SET', '{m}expiring', '12345', 'EX', '1000'],
  ['PFADD', '{m}sketch', ...Array.from({ length: 2000 }, (_, i) => `e${i}`)],
  ['RPUSH', '{m}list', ...Array.from({ length: 500 }, (_, i) => `${i}`), 'x'.repeat(9000)],
  ['SADD', '{m}set', 'a', '1', 'member'],
  ['HSET', '{m}hash', 'f', 'v', 'n', '1'],
  ['ZADD', '{m}zset', '1.5', 'a', '-inf', 'b'],
  ['GEOADD', '{m}geo', '13.361389', '38.115556', 'Palermo'],
];
const KEYS = FILL.map(([, key]) => key);
const READ: readonly (readonly string[])[] = [
  ['GET', '{m}string'],
  ['GET', '{m}expiring'],
  ['PFCOUNT', '{m}sketch', '{m}none'],
  ['LRANGE', '{m}list', '0', '-1'],
  ['SCARD', '{m}set'],
  ['HMGET', '{m}hash', 'f', 'n'],
  ['ZRANGE', '{m}zset', '0', '-1', 'WITHSCORES'],
  ['GEOHASH', '{m}geo', 'Palermo'],
];

interface Server {
  readonly port: number;
  connect(): Promise<RespConnection>;
}

let redis: RedisServer;
let newest: RedisServer;
let valkey: RedisServer | undefined;
let unnamed: RedisServer;
let other: RingCluster;
let ring: RingCluster;
let ours: RespConnection;

beforeAll(async () => {
  [redis, newest, valkey, unnamed, other] = await Promise.all([
    RedisServer.start('--requirepass', 'secret'),
    RedisServer.startNewest(),
    VALKEY === undefined ? undefined : RedisServer.of(VALKEY, []),
    RedisServer.start(),
    RingCluster.start(1),
  ]);
  const targets = [redis, newest, valkey ?? newest, other.nodes[0]].map(({ port }) => `${HOST}:${port}`);
  ring = await RingCluster.start(1, { 'migrate-targets': targets.join(',') });
  ours = await ring.nodes[0].connect();
});
afterAll(() => Promise.all([redis, newest, valkey, unnamed, other, ring].map((one) => one?.stop())));

async function ask(client: RespConnection, ...argv: readonly string[]): Promise<Reply> {
  return parseReply(await client.command(...argv));
}

async function open(server: Server): Promise<RespConnection> {
  const client = await server.connect();
  if (server === redis) await client.command('AUTH', 'secret');
  return client;
}

describe.each([
  ['Redis 7', () => redis, ['AUTH2', 'default', 'secret']],
  ['the newest Redis', () => newest, []],
  ...(VALKEY === undefined ? [] : [['Valkey', () => valkey!, []] as const]),
  ['another RingKV', () => other.nodes[0], []],
] as const)('MIGRATE to %s', (_, serverOf, auth) => {
  it('moves keys of all types, and those come back', async () => {
    const server = serverOf();
    const theirs = await open(server);
    for (const argv of FILL) await ours.command(...argv);
    const before = await ours.pipeline(READ);
    const to = [HOST, String(server.port), '', '3', '5000', 'REPLACE', ...auth, 'KEYS', ...KEYS, '{m}none'];
    expect(await ask(ours, 'MIGRATE', ...to)).toBe('OK');
    expect(await ask(ours, 'EXISTS', ...KEYS)).toBe(0);
    await theirs.command('SELECT', '3');
    const there = await theirs.pipeline(READ);
    // Redis 7.0 prints more digits of a score.
    expect(there.map((reply) => reply.replaceAll(/\.50+\r/g, '.5\r'))).toEqual(before);
    expect(await ask(theirs, 'TTL', '{m}expiring')).toBeGreaterThan(900);
    const back = [HOST, String(ring.nodes[0].port), '', '0', '5000', 'KEYS', ...KEYS];
    if (server !== other.nodes[0]) {
      expect(await ask(theirs, 'MIGRATE', ...back)).toBe('OK');
      expect(await ours.pipeline(READ)).toEqual(before);
    }
    theirs.close();
  });
});

const STREAM = '{m}stream';
const FILL_STREAM: readonly (readonly string[])[] = [
  ...['1-1', '2-1', '3-1', '4-1', '5-1'].map((id) => ['XADD', STREAM, id, 'field', `of ${id}`]),
  ['XDEL', STREAM, '2-1'],
  ['XGROUP', 'CREATE', STREAM, 'g', '0'],
  ['XGROUP', 'CREATE', STREAM, 'late', '$'],
  ['XREADGROUP', 'GROUP', 'g', 'one', 'COUNT', '2', 'STREAMS', STREAM, '>'],
  ['XREADGROUP', 'GROUP', 'g', 'two', 'COUNT', '1', 'STREAMS', STREAM, '>'],
  ['XACK', STREAM, 'g', '1-1'],
  ['XCLAIM', STREAM, 'g', 'two', '0', '3-1'],
];

/** What a stream and its groups hold, but for times, which go on. */
async function streamOn(client: RespConnection): Promise<unknown> {
  const pending = (await ask(client, 'XPENDING', STREAM, 'g', '-', '+', '9')) as Reply[][];
  const info = (await ask(client, 'XINFO', 'STREAM', STREAM)) as Reply[];
  const told = ['length', 'last-generated-id', 'max-deleted-entry-id', 'entries-added', 'groups'];
  return {
    entries: await ask(client, 'XRANGE', STREAM, '-', '+'),
    facts: told.map((name) => info[info.indexOf(name) + 1]),
    groups: await ask(client, 'XINFO', 'GROUPS', STREAM),
    pending: pending.map(([id, consumer, , count]) => [id, consumer, count]),
  };
}

it.each([
  ['Redis 7', () => redis, ['AUTH2', 'default', 'secret']],
  ['the newest Redis', () => newest, []],
  ...(VALKEY === undefined ? [] : [['Valkey', () => valkey!, []] as const]),
] as const)('MIGRATE to %s and back keeps what groups have yet to acknowledge', async (_, serverOf, auth) => {
  const server = serverOf();
  const theirs = await open(server);
  for (const argv of FILL_STREAM) await ours.command(...argv);
  const before = await streamOn(ours);
  expect(await ask(ours, 'MIGRATE', HOST, String(server.port), STREAM, '0', '5000', ...auth)).toBe('OK');
  expect(await ask(ours, 'EXISTS', STREAM)).toBe(0);
  expect(await streamOn(theirs)).toEqual(before);
  expect(await ask(theirs, 'XACK', STREAM, 'g', '3-1')).toBe(1);
  const there = await streamOn(theirs);
  expect(await ask(theirs, 'MIGRATE', HOST, String(ring.nodes[0].port), STREAM, '0', '5000')).toBe('OK');
  expect(await streamOn(ours)).toEqual(there);
  const next = await ask(ours, 'XREADGROUP', 'GROUP', 'g', 'one', 'STREAMS', STREAM, '>');
  expect(next).toEqual([[STREAM, [['5-1', ['field', 'of 5-1']]]]]);
  await ask(ours, 'DEL', STREAM);
  theirs.close();
});

describe('MIGRATE', () => {
  const to = (server: Server, ...options: string[]): Promise<Reply> =>
    ask(ours, 'MIGRATE', HOST, String(server.port), 'k', '0', '5000', ...options);

  it('keeps the local key with COPY, or if the other server refuses it', async () => {
    await ask(ours, 'SET', 'k', 'v');
    expect(await to(newest, 'COPY')).toBe('OK');
    expect(await to(newest)).toMatch(/^-ERR Target instance replied with error: BUSYKEY/);
    expect(await to(redis)).toMatch(/^-ERR Target instance replied with error: NOAUTH/);
    expect(await to(redis, 'AUTH', 'wrong')).toMatch(/^-ERR Target instance replied with error: WRONGPASS/);
    expect(await ask(ours, 'GET', 'k')).toBe('v');
    expect(await to(newest, 'REPLACE')).toBe('OK');
    expect(await to(newest)).toBe('NOKEY');
  });

  it('connects only to servers that the settings name', async () => {
    await ask(ours, 'SET', 'k', 'v');
    const client = await unnamed.connect();
    const connections = async (): Promise<string> =>
      /total_connections_received:\d+/.exec(await client.command('INFO', 'stats'))![0];
    const before = await connections();
    expect(await to(unnamed)).toMatch(
      /^-ERR MIGRATE connects only to servers that the setting migrate-targets/,
    );
    expect(await ask(ours, 'CONFIG', 'SET', 'migrate-targets', `${HOST}:${unnamed.port}`)).toMatch(
      /immutable/,
    );
    expect(await connections()).toBe(before);
    expect(await ask(ours, 'GET', 'k')).toBe('v');
    client.close();
  });

  it('reports an unreachable server', async () => {
    const [node] = other.nodes;
    await node.process.stop('SIGKILL');
    expect(await to(node)).toBe('-IOERR error or timeout connecting to the client');
    expect(await ask(ours, 'GET', 'k')).toBe('v');
  });
});

it('MIGRATE moves a key once however often it is named', async () => {
  await ask(ours, 'SET', 'twice', 'v');
  const to = [HOST, String(newest.port), '', '0', '5000'];
  expect(await ask(ours, 'MIGRATE', ...to, 'KEYS', 'twice', 'twice')).toBe('OK');
});

it('streams and lists with a text of 16,378 bytes, whose length servers pack differently, come and go', async () => {
  const text = 'x'.repeat(16_378);
  const [old, recent] = await Promise.all([open(redis), open(newest)]);
  for (const theirs of [old, recent]) {
    await theirs.pipeline([
      ['XADD', 'odd', '1-1', 'f', text, 'g', 'h'],
      ['RPUSH', 'odds', text, 'next'],
    ]);
    const back = [HOST, String(ring.nodes[0].port), '', '0', '5000', 'REPLACE'];
    expect(await ask(theirs, 'MIGRATE', ...back, 'KEYS', 'odd', 'odds')).toBe('OK');
    expect(await ask(ours, 'LRANGE', 'odds', '0', '-1')).toEqual([text, 'next']);
  }
  const dump = (await ask(ours, 'DUMP', 'odd')) as string;
  // It would crash when it reads the entry.
  expect(await ask(old, 'RESTORE', 'odd', '0', dump)).toMatch(/^-ERR DUMP payload version/);
  if (process.env['NEWEST_REDIS'] !== undefined) {
    // So would every Redis before 8.8, and only the version of 8.8 keeps them from taking it.
    await ask(recent, 'SET', 'any', '');
    expect(dump.at(-10)).toBe(String(await ask(recent, 'DUMP', 'any')).at(-10));
    expect(await ask(recent, 'RESTORE', 'odd', '0', dump)).toBe('OK');
    expect(await ask(recent, 'XRANGE', 'odd', '-', '+')).toEqual([['1-1', ['f', text, 'g', 'h']]]);
  }
  for (const one of [old, recent]) one.close();
});

describe.runIf(VALKEY)('a hash whose fields expire', () => {
  const FIELDS = ['FIELDS', '2', 'a', 'b'];
  const fill = (): Promise<unknown> =>
    ours.pipeline([
      ['FLUSHALL'],
      ['HSET', 'h', 'a', '1', 'b', '\xff'],
      ['HPEXPIREAT', 'h', '4102444800123', 'FIELDS', '1', 'a'],
      ['PEXPIRE', 'h', '900000'],
    ]);
  const look = async (client: RespConnection): Promise<unknown> => [
    await ask(client, 'HMGET', 'h', 'a', 'b'),
    await ask(client, 'HPEXPIRETIME', 'h', ...FIELDS),
    ((await ask(client, 'TTL', 'h')) as number) > 0,
  ];

  it('goes to Valkey by MIGRATE, replaces nothing unasked, and comes back', async () => {
    const theirs = await valkey!.connect();
    const to = [HOST, String(valkey!.port), 'h', '0', '5000'];
    await fill();
    const before = await look(ours);
    expect(await ask(ours, 'MIGRATE', ...to, 'COPY')).toBe('OK');
    expect(await look(theirs)).toEqual(before);
    expect(await ask(ours, 'MIGRATE', ...to)).toMatch(/BUSYKEY/);
    expect(await ask(ours, 'MIGRATE', ...to, 'REPLACE')).toBe('OK');
    expect(await ask(ours, 'EXISTS', 'h')).toBe(0);
    expect(await ask(theirs, 'MIGRATE', HOST, String(ring.nodes[0].port), 'h', '0', '5000')).toBe('OK');
    expect(await look(ours)).toEqual(before);
    theirs.close();
  });

  it('goes to Valkey by export', async () => {
    const theirs = await valkey!.connect();
    await fill();
    const line = `${process.execPath} dist/server/main.js export --port ${ring.nodes[0].port}`;
    await promisify(exec)(`${line} | redis-cli -p ${valkey!.port} --pipe`);
    expect(await look(theirs)).toEqual(await look(ours));
    theirs.close();
  });
});

it.each([
  ['in another protocol', 'HTTP/1.1 400 Bad Request\r\n\r\n'],
  ['with a huge array', '*99999999999\r\n'],
  ['with an endless line', `+${'x'.repeat(100_000)}`],
])('MIGRATE keeps the key if the target answers %s', async (_, answer) => {
  const target = createServer((socket) =>
    socket.on('error', () => {}).on('data', () => socket.write(answer)),
  );
  await once(target.listen(0, HOST), 'listening');
  onTestFinished(() => void target.close());
  const { port } = target.address() as AddressInfo;
  const source = await RingCluster.start(1, { 'migrate-targets': `${HOST}:${port}` });
  onTestFinished(() => source.stop());
  const [node] = source.nodes;
  await node.command('SET', 'k', 'v');
  expect(await node.command('MIGRATE', HOST, String(port), 'k', '0', '600000')).toMatch(/^-IOERR .* reading/);
  expect(await node.command('EXISTS', 'k')).toBe(':1\r\n');
});

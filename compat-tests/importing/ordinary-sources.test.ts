// @module-tag long
// @module-tag redis
// Loads from servers as people run them: with a bound, renamed commands, idle modules, and a bad item or two.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { contentsOf } from '../following/contents.js';
import { applied, PROMPT_SOURCE } from '../following/writers.js';
import { encode } from '../harness/connection.js';
import { Move } from '../harness/move.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster, RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { key, rdbFile, string } from '../saved/bytes.js';
import { ran, succeeded } from './ringkv.js';

const commands = (text: string) => text.split(/[;\n] */).map((line) => line.split(' '));

async function startNodes(count: number, settings: Record<string, string> = {}) {
  const cluster = await RingCluster.start(count, settings);
  onTestFinished(() => cluster.stop());
  return cluster.nodes;
}

async function startRedis(...flags: string[]) {
  const folder = temporaryFolder();
  const redis = await RedisServer.start(...PROMPT_SOURCE, '--dir', folder.path, ...flags);
  onTestFinished(() => redis.stop().then(folder.remove));
  return { redis, link: await redis.connect(), dir: folder.path };
}

function fileWith(content: Buffer | string) {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  writeFileSync(join(folder.path, 'input'), content);
  return join(folder.path, 'input');
}

/** 300 collections of short numbers, which take Redis 0.3 MB. */
async function compactSource(appendonly: string) {
  const source = await startRedis('--appendonly', appendonly, '--appendfsync', 'always');
  const ids = Array.from({ length: 240 }, (_, i) => `${100_000 + i}`);
  const fills = Array.from({ length: 300 }, (_, i) => [
    ['RPUSH', 'SADD', 'ZADD', 'HSET'][i % 4],
    `k${i}`,
    ...ids,
  ]);
  await source.link.pipeline(appendonly === 'yes' ? fills : [...fills, ['SAVE']]);
  return source;
}
const BOUND = { maxmemory: '1mb', 'maxmemory-policy': 'allkeys-lru' };
const NEEDED = 'it needs maxmemory 2mb';

it.each(['no', 'yes'])(
  'a new node names the maxmemory that its files need, appendonly %s',
  async (appendonly) => {
    const { dir } = await compactSource(appendonly);
    const node = new RingNode((await freePorts(1))[0], dir, {
      ...BOUND,
      config: fileWith(`appendonly ${appendonly}`),
    });
    onTestFinished(async () => void (await node.process.stop('SIGKILL')));
    node.spawn();
    expect(await node.process.ended()).toBe(2);
    expect(node.process.output).toContain(NEEDED);
    await node.start({ maxmemory: '2mb' });
    await node.serves();
    expect(await node.command('DBSIZE')).toBe(':300\r\n');
  },
);

it('an import names the maxmemory that it needs before it writes', { timeout: 120_000 }, async () => {
  const { dir, redis } = await compactSource('yes');
  const nodes = await startNodes(3, BOUND);
  const [{ port }] = nodes;
  const url = `redis://127.0.0.1:${redis.port}`;
  for (const source of [dir, url, `${url} --follow`])
    expect(await ran(`ringkv import ${source} --port ${port}`)).toEqual({
      code: 1,
      said: expect.stringContaining(NEEDED),
    });
  expect(await nodes[0].command('DBSIZE')).toBe(':0\r\n');
  for (const node of nodes) await node.command('CONFIG', 'SET', 'maxmemory', '2mb');
  // The second one replaces the keys of the first.
  for (let i = 0; i < 2; i++) await succeeded(`ringkv import ${url} --port ${port}`);
});

it('an AOF keeps hash fields whose options follow the fields', async () => {
  const [node] = await startNodes(1);
  const log = commands(`HSETEX h FIELDS 2 a 1 b 2 PXAT 1000; HPERSIST h FIELDS 1 a; HSET h c 3 d 4
    HGETEX h FIELDS 1 c PXAT 1000; HPERSIST h FIELDS 1 c; HPEXPIREAT h 1000 FIELDS 1 d
    HPEXPIREAT h 9000000000000 FIELDS 1 d GT; SET k v EXAT 1 EXAT 4000000000`);
  await succeeded(`ringkv import ${fileWith(log.map(encode).join(''))} --port ${node.port}`);
  expect((await node.command('HKEYS', 'h')).match(/[a-d]/g)?.sort()).toEqual(['a', 'c', 'd']);
  expect(await node.command('EXPIRETIME', 'k')).toBe(':4000000000\r\n');
});

it.each([true, false])(
  'follows a source with renamed commands; the target has the same lines: %s',
  async (isSame) => {
    const renames = [
      ['FLUSHALL', ''],
      ['FLUSHDB', 'wipe'],
      ['DEL', ''],
      ['SREM', 'drop'],
      ['CONFIG', ''],
      ['HDEL', 'forget'],
    ];
    const { redis, link } = await startRedis(...renames.flatMap((pair) => ['--rename-command', ...pair]));
    const lines = renames.map(([from, to]) => `${from} "${to}"`).join(' ');
    const [node] = await startNodes(1, isSame ? { 'rename-command': lines } : {});
    await (await node.connect()).pipeline(commands('SET stale 1; SELECT 5; SET stale 1'));
    const move = Move.of(redis, node);
    onTestFinished(() => move.stop());
    const importer = await move.follow(
      '--replace',
      ...(isSame ? ['--rename-command', 'HDEL', 'forget'] : []),
    );
    await link.pipeline(
      commands('SELECT 1; SET a 1; wipe; SADD s a b; drop s a; SET gone 1; EXPIREAT gone 1; INCR n'),
    );
    expect(importer.output.match(/the target has no \w+, which/g)).toEqual(
      isSame ? ['the target has no SREM, which'] : null,
    );
    await applied(redis, importer);
    expect(await contentsOf([node])).toEqual(await contentsOf([redis]));
    await move.ends(0, 'switch');
  },
);

it('a restore replaces the keys of three nodes that have no FLUSHALL', async () => {
  const [node] = await startNodes(3, { 'rename-command': 'FLUSHALL "" FLUSHDB ""' });
  await node.command('MSET', ...Array.from({ length: 3000 }, (_, i) => `${i}`));
  await succeeded(
    `ringkv restore ${fileWith(rdbFile(9, key(0, 'k', string('v'))))} --replace --port ${node.port}`,
  );
  await becomes(node, ['KEYS', '*'], /^\*1\r\n\$1\r\nk/);
});

it("passes over an unused module's data, and with --partial over every bad item", async () => {
  const [node] = await startNodes(1);
  const load = async (content: Buffer | string, flags = '') => {
    const { code, said } = await ran(
      `ringkv import ${fileWith(content)} --replace ${flags} --port ${node.port}`,
    );
    return code === 0 && (await node.command('GET', 'kept')) === '$3\r\nyes\r\n' ? said : 'failed';
  };
  const kept = key(0, 'kept', string('yes'));
  expect(await load(rdbFile(11, `\xf7\x81${'A'.repeat(8)}\x02\x01\x02\0\0`, kept))).toContain(
    '1 key imported',
  );
  const { link, dir } = await startRedis('--rdbchecksum', 'no', '--rdbcompression', 'no');
  await link.pipeline(commands('XADD log 7-9 f v; SET kept yes; SAVE'));
  const longStream = readFileSync(join(dir, 'dump.rdb'));
  longStream[longStream.indexOf(Buffer.from([0xff, 1, 7, 9])) + 1] = 2;
  const badValues = rdbFile(11, `\xf5${string('no library')}`, key(20, 'set', string('no listpack')), kept);
  const badCommands = commands('FUNCTION LOAD lua early return; SET a b; LPUSH a c; INCR a; SET kept yes');
  for (const [content, count] of [
    [longStream, 1],
    [badValues, 2],
    [badCommands.map(encode).join(''), 3],
  ] as const) {
    expect(await load(content)).toBe('failed');
    expect(await load(content, '--partial')).toMatch(new RegExp(`${count} items? left out`));
  }
});

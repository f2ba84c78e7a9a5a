// @module-tag long
// @module-tag redis
import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { contentsOf, type Readable } from '../following/contents.js';
import { applied, PROMPT_SOURCE } from '../following/writers.js';
import { encode } from '../harness/connection.js';
import { CLUSTERS, startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { freePorts } from '../harness/ports.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, RingCluster, RingNode, temporaryFolder } from '../harness/servers.js';

const MB = 1 << 20;
const LATER = '4102444800000';
/** With this setting a node refuses to write 7 MB of elements at once. */
const TIGHT = { 'max-command-memory': '6mb' };

const text = (bytes: number): string => randomBytes(bytes / 2).toString('hex');
const elements = (megabytes: number): string[] => Array.from({ length: megabytes * 32 }, () => text(MB / 32));
const pushes = (megabytes: number): string[][] => elements(megabytes).map((one) => ['RPUSH', 'list', one]);

let redis: RedisServer;
beforeEach(async () => {
  redis = await RedisServer.start(...PROMPT_SOURCE);
});
afterEach(() => redis.stop());

async function write(...commands: string[][]): Promise<void> {
  const link = await redis.connect();
  expect((await link.pipeline(commands)).filter((reply) => reply.startsWith('-'))).toEqual([]);
  link.close();
}

async function expectCopyOn(node: RingNode): Promise<void> {
  const digests = async (server: Readable) =>
    Object.entries(await contentsOf([server]))
      .map(([key, value]) => `${key} ${createHash('sha1').update(value).digest('hex')}`)
      .sort();
  expect(await digests(node)).toEqual(await digests(redis));
}

describe.each(CLUSTERS)('ringkv import --follow into %s', { timeout: 180_000 }, (layout) => {
  let cluster: RingCluster;
  let node: RingNode;
  let move: Move;
  const allow = (bytes: string) =>
    Promise.all(cluster.nodes.map((one) => one.command('CONFIG', 'SET', 'max-command-memory', bytes)));

  beforeAll(async () => {
    cluster = await startAs(layout);
    [node] = cluster.nodes;
  });
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    move = Move.of(redis, node);
    await allow(TIGHT['max-command-memory']);
  });
  afterEach(() => move.stop());

  async function stopAt(...commands: string[][]): Promise<void> {
    const importer = await move.follow('--replace');
    await write(['INCR', 'count'], ...commands, ['INCR', 'count']);
    expect(await importer.ended()).toBe(1);
    expect(importer.output).toMatch(
      /too large for the target: .*Raise memory-limit.* run this command again/,
    );
    expect(parseReply(await node.command('GET', 'count'))).toBe('1');
    await allow('auto');
  }

  async function resume(message: string): Promise<void> {
    const importer = await move.follow();
    await importer.says(new RegExp(message));
    await applied(redis, importer);
    await expectCopyOn(node);
  }

  it('applies large commands in parts, with the result that they have in Redis', async () => {
    await write(['SET', 'copied', text(3 * MB)]);
    const importer = await move.follow('--replace');
    const members = elements(3);
    await write(
      ['LPUSH', 'list', ...elements(7)],
      ['ZADD', 'ranks', 'NX', 'CH', ...members.flatMap((one, i) => [`${i}`, one]), '-1', members[0]],
      ['ZREM', 'ranks', ...members.slice(1, -1)],
      ['SET', 'text', text(2.5 * MB), 'NX', 'PXAT', LATER],
      ['APPEND', 'text', text(2.5 * MB)],
      ['SETRANGE', 'text', '7', text(2.5 * MB)],
      ['MSETNX', 'a', '1', 'b', text(2.5 * MB), 'c', '2', 'a', '3'],
      ['MSET', ...members.flatMap((one, i) => [one, `${i}`])],
      ['DEL', ...members.slice(1, -1)],
      ...members.map((one) => ['XADD', 'stream', '*', 'field', one]),
      ['XGROUP', 'CREATE', 'stream', 'group', '0'],
    );
    for (const key of ['list', 'stream', 'b']) {
      const dump = String(parseReply(await redis.command('DUMP', key)));
      await write(['RESTORE', `restored ${key}`, LATER, dump, 'ABSTTL']);
    }
    await applied(redis, importer);
    await allow('auto');
    await expectCopyOn(node);
  });

  it('stops before a transaction that the target has no memory for, and resumes there', async () => {
    await stopAt(['MULTI'], ...pushes(7), ['EXEC']);
    expect(await node.command('EXISTS', 'list')).toBe(':0\r\n');
    await resume('resuming the import');
  });

  it('resumes in the middle of a command without repeating a part', async () => {
    await stopAt(['RPUSH', 'list', 'a', 'b', text(7 * MB), 'c']);
    expect(await node.command('LLEN', 'list')).toBe(':2\r\n');
    await resume('resuming the import');
  });

  it('takes a new copy if the source fails over while a command is half applied', async () => {
    await stopAt(['RPUSH', 'list', 'a', text(7 * MB)]);
    // Promotion gives the source a new replication id, and keeps its backlog.
    const [unused] = await freePorts(1);
    await write(['REPLICAOF', '127.0.0.1', `${unused}`], ['REPLICAOF', 'NO', 'ONE']);
    await resume('may have lost[^]*keys copied');
  });

  it('splits a batch of short commands that need too much memory together', async () => {
    const importer = await move.follow('--replace');
    const copies = Array.from({ length: 7 }, (_, i) => ['SUNIONSTORE', `{set}${i}`, 'set']);
    await write(['SADD', 'set', ...elements(1)]);
    await write(...copies);
    await applied(redis, importer);
    await expectCopyOn(node);
  });
});

it('an import takes a string beyond the limit of a request, and such a transaction once memory-limit is raised', {
  timeout: 180_000,
}, async () => {
  const cluster = await RingCluster.start(1, { 'memory-limit': '384mb' });
  const [node] = cluster.nodes;
  const move = Move.of(redis, node);
  onTestFinished(() => move.stop().then(() => cluster.stop()));
  await write(['SETRANGE', 'copied', `${40 * MB}`, 'end']);
  const stopped = await move.follow();
  await write(['INCR', 'count'], ['MULTI'], ['INCR', 'count'], ...pushes(40), ['EXEC']);
  expect(await stopped.ended()).toBe(1);
  expect(stopped.output).toMatch(/memory-limit 402653184 .*\. Raise memory-limit on every node/);
  expect(parseReply(await node.command('GET', 'count'))).toBe('1');
  await node.process.stop();
  await node.start({ 'memory-limit': '1gb' });
  const resumed = await move.follow();
  expect(resumed.output).toContain('resuming the import');
  await applied(redis, resumed);
  await expectCopyOn(node);
});

describe('the first load of an AOF', () => {
  async function nodeWith(...commands: string[][]): Promise<RingNode> {
    const folder = temporaryFolder();
    const node = new RingNode((await freePorts(1))[0], folder.path, {});
    onTestFinished(() => node.process.stop('SIGKILL').then(folder.remove));
    writeFileSync(join(folder.path, 'appendonly.aof'), commands.map((argv) => encode(argv)).join(''));
    await write(...commands);
    return node;
  }

  it('applies large commands and transactions in parts', async () => {
    const fields = elements(7).flatMap((one, i) => [`${i}`, one]);
    const node = await nodeWith(['MULTI'], ...pushes(7), ['HSET', 'hash', ...fields], ['EXEC']);
    await node.start(TIGHT);
    await node.serves();
    await node.command('CONFIG', 'SET', 'max-command-memory', 'auto');
    await expectCopyOn(node);
  });

  it('stops at a script that the node has no memory for, and loads everything with a higher limit', async () => {
    const script = "for i = 1, 7 do redis.call('RPUSH', KEYS[1], ('x'):rep(1024):rep(1024)) end";
    const node = await nodeWith(['INCR', 'count'], ['EVAL', script, '1', 'list']);
    node.spawn(TIGHT);
    expect(await node.process.ended()).toBe(2);
    expect(node.process.output).toMatch(/Raise memory-limit.*The next start loads the files again/);
    await node.start();
    await node.serves();
    await expectCopyOn(node);
  });
});

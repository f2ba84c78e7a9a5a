// @module-tag long
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { allAreFull } from '../harness/cluster-sight.js';
import { damageFiles, damageOwnRow, damageRecords, emptyLog } from '../harness/damage.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { bulk } from '../harness/replies.js';
import { RingCluster, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

const KEYS = Array.from({ length: 400 }, (_, i) => `key ${i}`);
let cluster: RingCluster;
afterEach(() => cluster.stop());

async function stopped(node: RingNode): Promise<void> {
  expect(await node.process.stop()).toBe(0);
}

/**
 * Places in the table that holds `KEYS`, as shares of its length. The keys fill a little over a third of it.
 * The node's metadata comes next, and the node does not start without that.
 */
const KEY_BLOCKS = [0.05, 0.2];
const METADATA_BLOCK = [0.5];

async function damageTableOfKeys(node: RingNode, places: readonly number[]): Promise<void> {
  await emptyLog(node.dir);
  let tables = 0;
  damageFiles(node.dir, /\.sst$/, (bytes) => {
    if (bytes.length < 20_000) return;
    tables++;
    for (const share of places) bytes[Math.floor(share * bytes.length)] ^= 0x10;
  });
  expect(tables).toBeGreaterThan(0);
}

describe('records that are damaged on one node of three', () => {
  it('are never returned, and are replaced from the others', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    // At ALL, so that the third node has every record that is to be damaged.
    await writer.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'SET', key, key]));
    await allAreFull(cluster.nodes);
    await stopped(third);
    const damaged = await damageRecords(third.dir, ({ key }) => Number(key.slice(4)) % 4 === 0);
    expect(damaged).toHaveLength(100);
    await third.start();
    await third.serves();

    const reader = await third.connect();
    await reader.command('KV.CONSISTENCY', 'READ', 'ONE');
    const values = KEYS.map(bulk);
    expect(await reader.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    expect(await writer.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    // Whoever began to read the disk before may meet one that is replaced by now: it counts again.
    await until(async () => (await reader.figure('repaired_corrupt', 'ringkv')) >= 100);
    await until(async () => (await reader.figure('unrepaired_corrupt', 'ringkv')) === 0);
    expect(await reader.figure('corrupt_records', 'ringkv')).toBeLessThan(110);
    expect(await reader.figure('quarantined', 'ringkv')).toBe(100);
    expect(third.process.output).toMatch(/damaged records on this disk/);
    expect(await reader.command('DBSIZE')).toBe(':400\r\n');

    // From its own disk, with nobody to ask.
    await stopped(third);
    expect(await damageRecords(third.dir, () => false)).toEqual([]);
    await third.start();
    await third.serves();
    for (const other of cluster.nodes.slice(0, 2)) await other.process.stop('SIGKILL');
    const alone = await third.connect();
    await alone.command('KV.CONSISTENCY', 'READ', 'ONE');
    await until(async () => (await alone.command('GET', KEYS[0])) === values[0]);
    expect(await alone.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    expect(await alone.figure('corrupt_records', 'ringkv')).toBe(0);
    expect(await alone.figure('quarantined', 'ringkv')).toBe(100);
  });
});

describe('records that are damaged on a node alone', () => {
  it('are errors until they are overwritten or removed', async () => {
    cluster = await RingCluster.start(1);
    const [node] = cluster.nodes;
    const names = ['a', 'b', 'c', 'd', 'whole'];
    await (await node.connect()).pipeline(names.map((name) => ['SET', name, name]));
    await stopped(node);
    await damageRecords(node.dir, ({ key }) => key !== 'whole');
    await node.start();
    const client = await node.connect();
    const broken = /^-ERR the stored value of this key is damaged/;
    for (const command of [
      ['GET', 'a'],
      ['INCR', 'a'],
      ['SET', 'a', 'x', 'NX'],
      ['GETSET', 'a', 'x'],
      ['EXISTS', 'a'],
    ])
      expect(await client.command(...command)).toMatch(broken);
    expect(await client.command('GET', 'whole')).toBe(bulk('whole'));
    expect(await client.command('SET', 'a', 'new')).toBe('+OK\r\n');
    expect(await client.command('GET', 'a')).toBe(bulk('new'));
    expect(await client.command('DEL', 'b', 'whole')).toBe(':2\r\n');
    expect(await client.command('GET', 'b')).toBe('$-1\r\n');
    expect(await client.command('DBSIZE')).toBe(':3\r\n');
    expect(await client.command('GET', 'c')).toMatch(broken);
    expect(await client.command('FLUSHALL')).toBe('+OK\r\n');
    await until(async () => (await client.command('GET', 'c')) === '$-1\r\n');
    await until(async () => (await client.command('GET', 'd')) === '$-1\r\n');
    expect(await client.command('DBSIZE')).toBe(':0\r\n');
    // A walk that began before the flush may list a record again, until the next tick finds it gone.
    await until(async () => (await client.figure('unrepaired_corrupt', 'ringkv')) === 0);
  });
});

describe('a table of the database that is damaged', () => {
  it('gives no wrong value; the node says what is wrong, and fetches from the others what it can', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'SET', key, key.repeat(20)]));
    await allAreFull(cluster.nodes);
    await stopped(third);
    await damageTableOfKeys(third, KEY_BLOCKS);
    await third.start();
    await third.serves();
    const reader = await third.connect();
    await reader.command('KV.CONSISTENCY', 'READ', 'ONE');
    const values = KEYS.map((key) => bulk(key.repeat(20)));
    expect(await reader.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    const found = await reader.figure('corrupt_records', 'ringkv');
    expect(found).toBeGreaterThan(0);
    await until(async () => (await reader.figure('repaired_corrupt', 'ringkv')) >= found);
    expect(await reader.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    expect(third.process.output).toMatch(/the database in .* is damaged: Corruption: .*--rebuild yes/);
    // A walk that cannot go on here goes on elsewhere.
    const keys = await reader.command('KEYS', '*');
    expect(keys.startsWith('*400\r\n')).toBe(true);
  });

  it('is found by a full scan, which runs after several early crashes in a row', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['SET', key, key.repeat(20)]));
    const check = (): Promise<number | null> =>
      new TestProcess(process.execPath, [
        resolve('dist/server/main.js'),
        'check',
        '--dir',
        third.dir,
      ]).ended();
    for (let i = 0; i < 5; i++) {
      if (i > 0) await third.start();
      await third.process.stop('SIGKILL');
    }
    expect(await check()).toBe(0);
    await emptyLog(third.dir);
    damageFiles(third.dir, /\.sst$/, (bytes) => bytes.fill(0x55, bytes.length >> 2, bytes.length >> 1));
    expect(await check()).not.toBe(0);
    const [port] = await freePorts(1);
    third.spawn({ rebuild: 'yes', 'http-port': String(port) });
    await third.process.says(/the last 5 runs ended soon/);
    // Who supervises it would end a node that does not answer.
    const probes = ['health', 'ready', 'kv/a'].map((path) => fetch(`http://127.0.0.1:${port}/${path}`));
    expect(await (await third.connect()).command('PING')).toMatch(/^-LOADING /);
    expect((await Promise.all(probes)).map(({ status }) => status)).toEqual([200, 503, 503]);
    await third.process.says(/listening on/);
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-1', 'CURRENT'))).toBe(true);
    const reader = await third.connect();
    await until(async () => (await reader.command('DBSIZE')) === ':400\r\n');
  });
});

describe("a node's damaged metadata", () => {
  it('is reported with the remedy, and the node is rebuilt on request', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['SET', key, 'flushed']));
    expect(await writer.command('FLUSHALL')).toBe('+OK\r\n');
    await writer.pipeline(KEYS.slice(0, 10).map((key) => ['SET', key, key]));
    await stopped(third);
    await damageOwnRow(third.dir, 'flush-marks');
    third.spawn();
    expect(await third.process.ended()).toBe(1);
    expect(third.process.output).toMatch(
      /damaged: the entry that holds the times of the last FLUSHALL .*--rebuild yes/,
    );
    expect(third.process.output.trim().split('\n')).toHaveLength(1);
    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-1', 'CURRENT'))).toBe(true);
    const reader = await third.connect();
    await until(async () => (await reader.command('DBSIZE')) === ':10\r\n');

    // The setting is there already: one start is enough.
    await stopped(third);
    await damageOwnRow(third.dir, 'members');
    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-2', 'CURRENT'))).toBe(true);
    // Once it has everything again, nobody needs the one before.
    await until(async () => !existsSync(join(third.dir, 'db.broken-1')));
    expect(await (await third.connect()).command('GET', KEYS[3])).toBe(bulk(KEYS[3]));
  });

  it('is treated in the same way if RocksDB finds the damage', async () => {
    cluster = await RingCluster.start(3);
    const [first, second, third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'SET', key, key.repeat(20)]));
    await allAreFull(cluster.nodes);
    for (const node of [second, third]) {
      await stopped(node);
      await damageTableOfKeys(node, METADATA_BLOCK);
    }
    second.spawn();
    expect(await second.process.ended()).toBe(1);
    expect(second.process.output.trim().split('\n').at(-1)).toMatch(/Corruption: .*--rebuild yes/);
    // This is the first start since the damage.
    await third.start({ rebuild: 'yes' });
    expect(existsSync(join(third.dir, 'db.broken-1', 'CURRENT'))).toBe(true);
  });

  it('costs a single node only a new incarnation if it is the saved clock', async () => {
    cluster = await RingCluster.start(1);
    const [node] = cluster.nodes;
    expect(await (await node.connect()).command('SET', 'kept', 'yes')).toBe('+OK\r\n');
    await stopped(node);
    const before = incarnationOf(node);
    await damageOwnRow(node.dir, 'clock');
    await node.start();
    expect(node.process.output).toMatch(/last clock reading .* starting again, and treating recent writes/);
    expect(incarnationOf(node)).toBe(before + 1);
    expect(await (await node.connect()).command('GET', 'kept')).toBe(bulk('yes'));
    await stopped(node);
    await node.start();
    expect(incarnationOf(node)).toBe(before + 1);
  });
});

function incarnationOf(node: RingNode): number {
  return JSON.parse(readFileSync(join(node.dir, 'ringkv.json'), 'utf8')).incarnation;
}

describe('a database that does not open', () => {
  const breakManifest = (dir: string): number =>
    damageFiles(dir, /^MANIFEST/, (bytes) => bytes.fill(0x55, bytes.length / 3, bytes.length / 3 + 20));

  it('is reported with the remedy, for a single node and for a member', async () => {
    cluster = await RingCluster.start(1);
    const [node] = cluster.nodes;
    await stopped(node);
    breakManifest(node.dir);
    node.spawn();
    expect(await node.process.ended()).toBe(1);
    expect(node.process.output).toMatch(
      /the database in .*db does not open: Corruption: .*restore the data folder from a backup/,
    );
    expect(node.process.output.trim().split('\n')).toHaveLength(1);
    node.spawn({ rebuild: 'yes' });
    expect(await node.process.ended()).toBe(2);
    expect(node.process.output).toContain('rebuild is yes, but there are no seeds');
    rmSync(join(node.dir, 'db'), { recursive: true });
    node.spawn();
    expect(await node.process.ended()).toBe(1);
    expect(node.process.output).toMatch(/the database in .*db is gone/);
  });

  it('is rebuilt from the other nodes on request, once', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['SET', key, key]));
    const idOf = async (node: RingNode): Promise<string> =>
      /^node_id:(\w+)/m.exec(await (await node.connect()).command('INFO', 'ringkv'))![1];
    const oldId = await idOf(third);
    await stopped(third);
    breakManifest(third.dir);
    third.spawn();
    expect(await third.process.ended()).toBe(1);
    expect(third.process.output).toMatch(/does not open: Corruption: .*--rebuild yes/);

    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-1', 'CURRENT'))).toBe(true);
    const newId = await idOf(third);
    expect(newId).not.toBe(oldId);
    // The others fill it without being told to.
    const reader = await third.connect();
    await until(async () => (await reader.command('DBSIZE')) === ':400\r\n');
    expect((await writer.command('KV.NODES')).split('$2\r\nup\r\n')).toHaveLength(4);
    await reader.pipeline(KEYS.map((key) => ['APPEND', key, '!']));
    const values = KEYS.map((key) => bulk(`${key}!`));
    expect(await writer.pipeline(KEYS.map((key) => ['GET', key]))).toEqual(values);
    const siblings = await writer.pipeline(KEYS.map((key) => ['KV.SIBLINGS', key]));
    expect(siblings.filter((reply) => !reply.includes('\r\n*1\r\n*4\r\n'))).toEqual([]);

    // The setting may stay: a sound database is not thrown away.
    await stopped(third);
    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(await idOf(third)).toBe(newId);
    expect(existsSync(join(third.dir, 'db.broken-2'))).toBe(false);
  });

  it('is the only kind that is rebuilt, apart from one that was found damaged', async () => {
    cluster = await RingCluster.start(3);
    const [first, , third] = cluster.nodes;
    const writer = await first.connect();
    await writer.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'SET', key, key.repeat(20)]));
    await allAreFull(cluster.nodes);
    await stopped(third);
    await damageTableOfKeys(third, KEY_BLOCKS);
    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-1'))).toBe(false);
    const reader = await third.connect();
    // At a higher level the leader may answer, and this node need not read its disk.
    await reader.pipeline(KEYS.map((key) => ['KV.AT', 'ONE', 'GET', key]));
    await third.process.says(/is damaged: Corruption/);
    await third.process.stop();
    await third.start({ rebuild: 'yes' });
    await third.serves();
    expect(existsSync(join(third.dir, 'db.broken-1'))).toBe(true);
  });
});

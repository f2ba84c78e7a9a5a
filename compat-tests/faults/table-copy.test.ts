import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { asked, leaderFirst, ringFields, stableRing } from '../harness/cluster-sight.js';
import { WriteLoad } from '../harness/load.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, settles, until } from '../harness/waiting.js';

/** A built checkout of a release without table copies. */
const OLDER = process.env['OLDER_BUILD'];
const SETTINGS = { 'table-copy-min-bytes': '1mb', 'gc-grace': '1', 'cluster-secret': 'of the tests' };
/** At this rate the first table arrives within seconds, and the second would take minutes. */
const SLOW = { 'repair-throttle': '64kb', 'stream-throttle': '64kb' };
const USUAL = { timeout: 300_000 };
const LONG = { ...USUAL, tags: ['long'] };
const PATIENCE_MS = 120_000;
const OPENS = /the table files are copied.*listening on/s;
const VOTES = /has finished catching up/;
const BY_KEY = /copies its data key by key/;

const many = <One>(length: number, make: (i: number) => One): One[] =>
  Array.from({ length }, (_, i) => make(i));
const noise = (bytes: number): string => randomBytes(bytes / 2).toString('hex');
const STRINGS = many(1000, (i) => ['SET', `string:${i}`, noise(4000)]);
const READS = [
  ...STRINGS.map(([, key]) => ['GET', key]),
  ...many(100, (i) => ['JSON.GET', `doc:${i}`]),
  ['ZRANGE', 'scores', '0', '-1', 'WITHSCORES'],
  ['LRANGE', 'list', '0', '-1'],
  ['PEXPIRETIME', 'string:9'],
  ['FT.SEARCH', 'docs', '@n:[50 +inf]', 'SORTBY', 'n', 'LIMIT', '0', '100'],
  ['DBSIZE'],
];

async function send(node: RingNode, commands: readonly string[][]): Promise<string[]> {
  const replies = await asked(node, (connection) => connection.pipeline(commands));
  expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
  return replies;
}

async function clusterOf(count: number, main = MAIN): Promise<RingCluster> {
  const cluster = await RingCluster.start(count, main === MAIN ? SETTINGS : {}, undefined, main);
  onTestFinished(() => cluster.stop());
  onTestFailed(() => console.error(cluster.nodes.map((node) => node.process.output.slice(-5000)).join('\n')));
  return cluster;
}

/** Each node gets a small table and a large one, because a start turns the log into a table. */
async function filled(count = 3): Promise<RingCluster> {
  const cluster = await clusterOf(count);
  const small = [
    'FT.CREATE docs ON JSON PREFIX 1 doc: SCHEMA $.n AS n NUMERIC'.split(' '),
    ...many(100, (i) => ['JSON.SET', `doc:${i}`, '$', `{"n":${i}}`]),
  ];
  const large = [
    ...STRINGS,
    ['EXPIRE', 'string:9', '100000'],
    ['ZADD', 'scores', ...many(5000, (i) => [String(i), noise(40)]).flat()],
    ['RPUSH', 'list', noise(3 << 20), ...many(2000, () => noise(100))],
    ['SELECT', '1'],
    ['SET', 'flushed', 'old'],
  ];
  for (const commands of [small, large]) {
    await send(cluster.nodes[0], [['KV.CONSISTENCY', 'WRITE', 'ALL'], ...commands]);
    await Promise.all(cluster.nodes.map((node) => node.process.stop()));
    await cluster.startAll();
    await stableRing(cluster.nodes);
  }
  return cluster;
}

async function loseDisk(node: RingNode): Promise<void> {
  await node.process.stop('SIGKILL');
  rmSync(node.dir, { recursive: true });
}

function tablesIn(node: RingNode, folder: string): string[] {
  const path = join(node.dir, folder);
  const names = existsSync(path) ? readdirSync(path).filter((name) => name.endsWith('.sst')) : [];
  return names.map((name) => join(path, name));
}

async function statusOf({ port }: RingNode): Promise<string> {
  const status = new TestProcess(process.execPath, [MAIN, 'status', '--port', String(port)]);
  await status.ended();
  return status.output;
}

async function hurry(node: RingNode): Promise<void> {
  await send(node, [['CONFIG', 'SET', 'repair-throttle', '1gb', 'stream-throttle', '1gb']]);
}

interface Copy {
  readonly newcomer: RingNode;
  readonly source: RingNode;
  readonly other: RingNode;
  readonly load: WriteLoad;
}

/** Waits for the middle of the copy. Then it starts a load, and changes values of every kind. */
async function midway(newcomer: RingNode, others: readonly RingNode[]): Promise<Copy> {
  await until(() => tablesIn(newcomer, 'db.copy').length > 0);
  const source = others.find(({ dir }) => existsSync(join(dir, 'db.links')))!;
  const other = others.find((node) => node !== source) ?? source;
  const [through, due] = [await send(newcomer, READS), await send(other, READS)];
  expect(READS.filter((_, i) => through[i] !== due[i])).toEqual([]);
  const load = new WriteLoad('load', 50);
  load.add(await other.connect());
  await send(newcomer, [
    ['JSON.SET', 'doc:1', '$.n', '1000'],
    ['DEL', 'doc:99', 'string:0'],
    ['ZADD', 'scores', '-1', 'new'],
    ['RPOP', 'list'],
  ]);
  await load.reaches(200);
  return { newcomer, source, other, load };
}

async function refilling(prepare = (_: RingNode): void => {}): Promise<Copy> {
  const [newcomer, ...others] = await leaderFirst((await filled()).nodes);
  await loseDisk(newcomer);
  prepare(newcomer);
  await newcomer.start(SLOW);
  return midway(newcomer, others);
}

/** Ends the source. The two others must have every write, and so must the newcomer's own disk. */
async function expectAllWithoutSource({ newcomer, source, other, load }: Copy): Promise<void> {
  await settles(
    () => statusOf(other),
    (text) => /^3 of 3.*stable.*can lose 1/s.test(text),
    PATIENCE_MS,
  );
  await load.stop();
  const due = await send(other, READS);
  await source.process.stop('SIGKILL');
  await becomes(newcomer, ['DEL', 'nothing'], /^:0/);
  expect(await asked(newcomer, (connection) => load.check(connection))).toEqual([]);
  // Only the leader searches, so the newcomer has to lead for its index to be read.
  await send(other, [['CONFIG', 'SET', 'replica-priority', '0']]);
  await until(async () => (await statusOf(newcomer)).includes(`leader 127.0.0.1:${newcomer.port}`));
  const [, ...own] = await send(newcomer, [['KV.CONSISTENCY', 'READ', 'ONE'], ...READS]);
  expect(READS.filter((_, i) => own[i] !== due[i])).toEqual([]);
  expect(await newcomer.command('KV.AT', 'ONE', 'EXISTS', 'doc:99', 'string:0')).toBe(':0\r\n');
  expect(existsSync(join(newcomer.dir, 'db.copy'))).toBe(false);
}

it('a copy resumes after the death of the newcomer, and undoes no delete or flush', USUAL, async () => {
  const copy = await refilling();
  const { newcomer, other, load } = copy;
  await settles(
    () => statusOf(other),
    (text) => /copies table files: .+ of .+, about .+ left/.test(text),
  );
  await newcomer.process.stop('SIGKILL');
  await newcomer.start(SLOW);
  await newcomer.process.says(/"keptBytes":[1-9]/);
  await send(other, [['DEL', 'string:1'], ['SELECT', '1'], ['FLUSHDB']]);
  // The tombstone becomes due meanwhile.
  await pause(3000);
  await hurry(newcomer);
  await newcomer.process.says(OPENS, PATIENCE_MS);
  await newcomer.process.says(VOTES, PATIENCE_MS);
  expect(Number((await ringFields(newcomer))['repair_keys_received'])).toBeLessThan(STRINGS.length / 2);
  await expectAllWithoutSource(copy);
  expect(await newcomer.command('KV.AT', 'ONE', 'EXISTS', 'string:1')).toBe(':0\r\n');
  expect(
    (
      await send(newcomer, [
        ['SELECT', '1'],
        ['KV.AT', 'ONE', 'GET', 'flushed'],
      ])
    )[1],
  ).toBe('$-1\r\n');
  expect(JSON.parse(readFileSync(join(newcomer.dir, 'ringkv.json'), 'utf8')).format).toBeGreaterThan(6);
  expect(load.errors).toEqual([]);
});

it('a node that joins a single one copies its files', USUAL, async () => {
  const cluster = await filled(1);
  const [first] = cluster.nodes;
  const newcomer = await cluster.add();
  await newcomer.process.says(OPENS, PATIENCE_MS);
  await stableRing([first, newcomer]);
  const [, ...own] = await send(newcomer, [['KV.CONSISTENCY', 'READ', 'ONE'], ...READS]);
  const due = await send(first, READS);
  expect(READS.filter((_, i) => own[i] !== due[i])).toEqual([]);
  expect(newcomer.process.output).not.toMatch(/"level":(50|"error")/);
});

it('a replacement copies files under load', LONG, async () => {
  const cluster = await filled();
  const [dead, ...others] = cluster.nodes;
  await loseDisk(dead);
  const copy = await midway(await cluster.add(MAIN, { ...SLOW, replace: `127.0.0.1:${dead.port}` }), others);
  await settles(
    () => statusOf(copy.other),
    (text) => text.includes('copies table files'),
  );
  await hurry(copy.newcomer);
  await copy.newcomer.process.says(OPENS, PATIENCE_MS);
  await expectAllWithoutSource(copy);
  expect(copy.load.errors).toEqual([]);
});

it('the other replica takes over from a source that has died', LONG, async () => {
  const copy = await refilling();
  await copy.source.process.stop('SIGKILL');
  await hurry(copy.newcomer);
  await copy.newcomer.process.says(OPENS, PATIENCE_MS);
  await copy.source.start();
  expect(existsSync(join(copy.source.dir, 'db.links'))).toBe(false);
  await expectAllWithoutSource(copy);
});

it('a table that is damaged during the copy does not spread', LONG, async () => {
  const copy = await refilling();
  const [table] = tablesIn(copy.source, 'db.links/0').sort((a, b) => statSync(b).size - statSync(a).size);
  const at = Math.floor(statSync(table).size * 0.9);
  const [byte] = readFileSync(table).subarray(at);
  const file = openSync(table, 'r+');
  writeSync(file, Buffer.of(byte ^ 1), 0, 1, at);
  await hurry(copy.newcomer);
  await copy.source.process.says(/has copied a damaged file from this node/, PATIENCE_MS);
  closeSync(file);
  await copy.newcomer.process.says(OPENS, PATIENCE_MS);
  await expectAllWithoutSource(copy);
  expect(copy.load.errors).toEqual([]);
});

it('a disk that fills up during the copy is filled key by key once it has room', LONG, async ({ skip }) => {
  const copy = await refilling(({ dir }) => {
    mkdirSync(dir);
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=160m', 'tmpfs', dir]).status !== 0) skip();
    onTestFinished(() => void spawnSync('umount', ['-l', dir]));
  });
  const ballast = join(copy.newcomer.dir, 'ballast');
  expect(() => writeFileSync(ballast, Buffer.alloc(160 << 20))).toThrow('ENOSPC');
  await hurry(copy.newcomer);
  await copy.newcomer.process.says(BY_KEY, PATIENCE_MS);
  rmSync(ballast);
  await expectAllWithoutSource(copy);
  expect(copy.load.errors).toEqual([]);
});

it.runIf(OLDER)(
  'a node refills key by key from older nodes, and copies files after their upgrade',
  LONG,
  async () => {
    const { nodes } = await clusterOf(3, resolve(OLDER!, 'dist/server/main.js'));
    const [older, newer, newcomer] = nodes;
    const upgrade = async (node: RingNode): Promise<void> => {
      expect(await node.process.stop()).toBe(0);
      node.main = MAIN;
      await node.start(SETTINGS);
      await stableRing(nodes);
    };
    const refill = async (): Promise<string> => {
      await loseDisk(newcomer);
      await newcomer.start(SETTINGS);
      await newcomer.process.says(VOTES, PATIENCE_MS);
      return newcomer.process.output;
    };
    await send(older, STRINGS);
    await upgrade(newcomer);
    const load = new WriteLoad('load', 50);
    load.add(await newer.connect());
    expect(await refill()).not.toMatch(OPENS);
    expect(older.process.output).not.toMatch(/unknown type/);
    await upgrade(older);
    expect(await refill()).toMatch(OPENS);
    await load.stop();
    expect(load.errors).toEqual([]);
    expect(await asked(newcomer, (connection) => load.check(connection))).toEqual([]);
    expect(await newcomer.command('KV.AT', 'ONE', 'GET', 'string:0')).toContain(STRINGS[0][2]);
  },
);

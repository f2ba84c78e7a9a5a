// @module-tag long
// @module-tag redis
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { encode } from '../harness/connection.js';
import { freeClusterPorts, freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, RedisServer, RingNode, temporaryFolder } from '../harness/servers.js';
import { key, moduleKey, rdbFile, string } from '../saved/bytes.js';
import { commonData, LIBRARY, type View, viewOfServer } from '../saved/data.js';

const OK = '+OK\r\n';
const INCR = encode(['INCR', 'count']);
const DUMP = rdbFile(9, key(0, 'from', string('dump')));

const folder = temporaryFolder();
/** The `dir` of a Redis whose AOF has more than its dump.rdb. */
const ofRedis = join(folder.path, 'redis');
const views = {} as { rdb: View; aof: View };
let clusterInfo: string;
let folders = 0;

beforeAll(async () => {
  mkdirSync(ofRedis);
  const flags = ['--appendonly', 'yes', '--appendfsync', 'always', '--rename-command', 'RPUSH', 'PUT'];
  const redis = await RedisServer.start('--dir', ofRedis, ...flags);
  const connection = await redis.connect();
  const data = commonData(20).map(([name, ...args]) => [name === 'RPUSH' ? 'PUT' : name, ...args]);
  await connection.pipeline([...data, ['FUNCTION', 'LOAD', LIBRARY], ['SAVE'], ['BGREWRITEAOF']]);
  views.rdb = await viewOfServer(redis.port);
  await redis.process.says(/AOF rewrite finished successfully/);
  await connection.pipeline([
    ['INCR', 'string 1'],
    ['PUT', 'list', 'last'],
    ['DEL', 'set'],
  ]);
  views.aof = await viewOfServer(redis.port);
  clusterInfo = await redis.command('CLUSTER', 'INFO');
  await redis.stop();
});
afterAll(folder.remove);

/** With these files, or as a copy of that folder. */
function folderWith(files: string | Readonly<Record<string, Buffer | string>>): string {
  const dir = join(folder.path, `${folders++}`);
  mkdirSync(dir);
  if (typeof files === 'string') cpSync(files, dir, { recursive: true });
  else for (const [name, bytes] of Object.entries(files)) writeFileSync(join(dir, name), bytes);
  return dir;
}

async function nodeIn(dir: string, settings: Record<string, string> = {}): Promise<RingNode> {
  const [port] = await freePorts(1);
  const node = new RingNode(port, dir, settings);
  onTestFinished(async () => void (await node.process?.stop('SIGKILL')));
  return node;
}

async function started(node: RingNode, more: Record<string, string> = {}): Promise<RingNode> {
  await node.start(more);
  await node.serves();
  return node;
}

function configOf(...lines: string[]): Record<string, string> {
  return { config: join(folderWith({ 'redis.conf': lines.join('\n') }), 'redis.conf') };
}

function redisFilesOf(dir: string): Buffer[] {
  const parts = readdirSync(join(dir, 'appendonlydir')).map((name) => `appendonlydir/${name}`);
  return ['dump.rdb', ...parts].map((name) => readFileSync(join(dir, name)));
}

describe('a new node', () => {
  it('loads the AOF once, whatever it forbids its clients, and answers as that Redis did', async () => {
    const dir = folderWith(ofRedis);
    const rules = ['user default on nopass ~* &* +@all -restore -mset -set', 'rename-command DBSIZE ""'];
    const node = await started(
      await nodeIn(dir, configOf('appendonly yes', 'rename-command RPUSH PUT', ...rules)),
    );
    expect(await viewOfServer(node.port)).toEqual(views.aof);
    expect(await node.command('FCALL', 'one', '0')).toBe(':1\r\n');
    expect(await node.command('CLUSTER', 'INFO')).toBe(clusterInfo);
    expect(await node.command('FLUSHALL')).toBe(OK);
    await node.process.stop('SIGKILL');

    await started(node);
    expect(await viewOfServer(node.port)).toEqual({});
    expect(await node.command('INFO', 'cluster')).toContain('cluster_enabled:0');
    expect(await node.command('CONFIG', 'SET', 'cluster-redirects', 'auto')).toBe(OK);
    expect(await node.command('CLUSTER', 'INFO')).toContain('cluster_state:ok');
    expect(redisFilesOf(dir)).toEqual(redisFilesOf(ofRedis));

    for (const _ of [1, 2]) expect(await node.command('SAVE')).toBe(OK);
    expect(readdirSync(dir).filter((name) => name.startsWith('dump'))).toEqual([
      'dump.rdb',
      'dump.rdb.original',
    ]);
    expect(readFileSync(join(dir, 'dump.rdb.original'))).toEqual(redisFilesOf(ofRedis)[0]);

    // Neither the files that it has loaded nor its own backup are news, but a backup that is copied in is.
    expect(node.process.output).not.toContain('is not loaded');
    await node.process.stop('SIGKILL');
    await node.start();
    expect(node.process.output).not.toContain('is not loaded');
    await node.process.stop('SIGKILL');
    writeFileSync(join(dir, 'dump.rdb'), readFileSync(join(dir, 'dump.rdb')));
    await node.start();
    expect(node.process.output).toMatch(/dump.rdb is not loaded, .*use ringkv restore to load it/);
  });

  it('loads a backup, and not the older AOF beside it, and answers as its cluster did', async () => {
    const node = await started(
      await nodeIn(folderWith(ofRedis), configOf('appendonly yes', 'rename-command RPUSH PUT')),
    );
    for (const argv of [['FLUSHALL'], ['SET', 'later', 'key'], ['SAVE']]) await node.command(...argv);
    await node.process.stop('SIGKILL');
    for (const name of ['db', 'ringkv.json']) rmSync(join(node.dir, name), { recursive: true });
    utimesSync(join(node.dir, 'appendonlydir/appendonly.aof.2.incr.aof'), 1_000_000, 1_000_000);
    await started(node);
    expect(await viewOfServer(node.port)).toEqual({ '0 later': [0, 'string', 'key'] });
    expect(await node.command('CLUSTER', 'INFO')).toBe(clusterInfo);
  });

  it('loads dbfilename with appendonly no, and keeps cluster support if its Redis had it', async () => {
    const dir = folderWith(ofRedis);
    copyFileSync(join(dir, 'dump.rdb'), join(dir, 'mine.rdb'));
    writeFileSync(join(dir, 'dump.rdb'), DUMP);
    writeFileSync(join(dir, 'nodes.conf'), '');
    const node = await started(await nodeIn(dir, configOf('appendonly no', 'dbfilename mine.rdb')));
    expect(await viewOfServer(node.port)).toEqual(views.rdb);
    expect(await node.command('CLUSTER', 'INFO')).toContain('cluster_state:ok');
  });

  it('stops at a cut AOF or a module, and names the way out', async () => {
    const preamble = rdbFile(9, moduleKey('json'));
    const aof = Buffer.concat([preamble, Buffer.from(`${INCR}${encode(['MULTI'])}${INCR}`)]);
    const node = await nodeIn(folderWith({ 'appendonly.aof': aof }));
    for (const [settings, message] of [
      [{ 'aof-load-truncated': 'no' }, /appendonly.aof is cut off at offset \d+.*aof-load-truncated yes/],
      [{}, /cannot load \\"json\\" in database 0: .*module.*--load-partial.*move Redis's files out of/],
    ] as const) {
      node.spawn(settings);
      expect(await node.process.ended()).toBe(2);
      expect(node.process.output).toMatch(message);
    }
    await started(node, { 'load-partial': 'yes', 'cluster-redirects': 'auto' });
    expect(await viewOfServer(node.port)).toEqual({ '0 count': [0, 'string', '1'] });
    expect(await node.command('CLUSTER', 'INFO')).toContain('cluster_state:ok');
  });

  it.each([
    ['dump.rdb', (value: string) => rdbFile(9, key(0, 'long', string(value)))],
    ['appendonly.aof', (value: string) => encode(['SET', 'long', value])],
  ])('refuses a string in %s that does not fit into memory-limit', async (name, fileOf) => {
    const node = await nodeIn(folderWith({ [name]: fileOf('v'.repeat(14e6)) }));
    node.spawn({ 'memory-limit': '384mb' });
    expect(await node.process.ended()).toBe(2);
    expect(node.process.output).toMatch(
      /(more than|limit of) 13421772.* memory-limit 402653184 .*ringkv import/,
    );
  });

  it('starts empty, without what it has loaded, once a file that fails half-way is moved away', async () => {
    const dir = folderWith({ 'appendonly.aof': INCR + encode(['SADD', 'count', 'a']) });
    const node = await nodeIn(dir);
    node.spawn();
    expect(await node.process.ended()).toBe(2);
    rmSync(join(dir, 'appendonly.aof'));
    expect(await viewOfServer((await started(node)).port)).toEqual({});
  });

  it('deletes nothing after an interrupted load if an older build has run since', async () => {
    const dir = folderWith({ 'appendonly.aof': INCR + encode(['SADD', 'count', 'a']) });
    const node = await nodeIn(dir);
    node.spawn();
    expect(await node.process.ended()).toBe(2);
    // An older build counts its start, and keeps the fields that it does not know.
    const path = join(dir, 'ringkv.json');
    const identity = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify({ ...identity, life: identity.life + 1 }));
    node.spawn();
    expect(await node.process.ended()).toBe(2);
    expect(node.process.output).toMatch(/an older RingKV has run since.*To keep what the node holds, move/);
    rmSync(join(dir, 'appendonly.aof'));
    expect(await viewOfServer((await started(node)).port)).toEqual({ '0 count': [0, 'string', '1'] });
  });
});

it('a node that has run loads nothing, and says so; an import makes it answer as the Redis did', async () => {
  const node = await started(await nodeIn(folderWith({})));
  await node.process.stop('SIGKILL');
  const path = join(node.dir, 'dump.rdb');
  writeFileSync(path, DUMP);
  await started(node);
  expect(node.process.output).toMatch(/dump.rdb is not loaded, since this node has run before/);
  expect(await node.command('SET', 'own', 'key')).toBe(OK);
  const imported = (): Promise<number | null> =>
    new TestProcess(process.execPath, [MAIN, 'import', path, '--port', `${node.port}`]).ended();
  // With keys it may have cluster clients.
  expect(await imported()).toBe(0);
  expect(await node.command('CLUSTER', 'INFO')).toContain('cluster_state:ok');
  await node.command('FLUSHALL');
  expect(await imported()).toBe(0);
  expect(await node.command('CLUSTER', 'INFO')).toBe(clusterInfo);
});

it('a new cluster serves nobody until one founder has loaded its file, and counts nothing twice', async () => {
  const count = 20_000;
  const buses = await freePorts(4);
  const shared = {
    seeds: buses
      .slice(0, 3)
      .map((port) => `127.0.0.1:${port}`)
      .join(),
    'cluster-secret': 'secret',
  };
  const dirs = [folderWith({ 'appendonly.aof': INCR.repeat(count) }), folderWith({}), folderWith({})];
  const member = (dir: string, i: number): Promise<RingNode> =>
    nodeIn(dir, { ...shared, 'bus-port': `${buses[i]}`, 'http-port': '0', sharding: 'dynamo' });
  const nodes = await Promise.all(dirs.map(member));
  const [loader, other, third] = nodes;
  await loader.start();
  const operator = await loader.connect();
  const pause = ['CLIENT', 'PAUSE', '600000', 'WRITE'];
  await operator.command(...pause);
  await Promise.all([other.start(), third.start()]);
  let reply = '';
  do reply = await other.command('GET', 'count');
  while (reply.startsWith('-CLUSTERDOWN'));
  expect(reply).toMatch(/^-LOADING /);
  expect(await loader.command('PING')).toMatch(/^-LOADING /);
  expect(await other.isReady()).toBe(false);
  expect((await fetch(`${await third.httpUrl()}/ready`)).status).toBe(503);
  // Each time it goes on only while the node asks its peers once.
  const hasWritten = async (): Promise<boolean> =>
    (await operator.pipeline([['CLIENT', 'UNPAUSE'], ['KV.RING'], pause, ['INFO', 'keyspace']]))[3].includes(
      'db0',
    );
  await expect.poll(hasWritten).toBe(true);
  await Promise.all([loader.process.stop('SIGKILL'), other.process.stop('SIGKILL')]);

  await other.start();
  expect(await other.command('SET', 'a', 'b')).toMatch(/^-LOADING /);
  await other.process.says(/clients get LOADING until node \w{8} has loaded.*If its data folder is lost/);
  await started(loader);
  expect(loader.process.output).toContain('the last start was interrupted');
  for (const node of nodes) {
    await node.serves();
    expect(await node.command('GET', 'count')).toBe(`$5\r\n${count}\r\n`);
  }

  // Even into a cluster without keys, neither an emptied member nor a new one pours its file.
  expect(await other.command('FLUSHALL')).toBe(OK);
  await third.process.stop('SIGKILL');
  for (const i of [2, 3]) {
    const late = await started(await member(folderWith({ 'dump.rdb': DUMP }), i));
    await late.process.says(/not loaded, since this node is joining an existing cluster/);
    await expect.poll(() => late.command('CLUSTER', 'INFO')).toBe(clusterInfo);
  }
  expect(await other.command('EXISTS', 'from')).toBe(':0\r\n');
}, 120_000);

it('ringkv cluster loads its folder once, and ends if it cannot', async () => {
  const dir = folderWith({ 'appendonly.aof': `${INCR}damage` });
  const port = await freeClusterPorts(2);
  const launch = (): TestProcess => {
    const launcher = new TestProcess(process.execPath, [
      MAIN,
      'cluster',
      '--nodes',
      '2',
      '--dir',
      dir,
      '--port',
      `${port}`,
    ]);
    onTestFinished(async () => void (await launcher.stop()));
    return launcher;
  };
  const failed = launch();
  expect(await failed.ended()).toBe(1);
  expect(failed.output).toMatch(/appendonly.aof is damaged at offset 25/);
  writeFileSync(join(dir, 'appendonly.aof'), INCR);
  const launcher = launch();
  await launcher.says(/(listening on.*){2}/s, 60_000);
  for (let i = 0; i < 2; i++) {
    const node = new RingNode(port + i, dir, {});
    await expect.poll(() => node.command('GET', 'count')).not.toMatch(/^-/);
    expect(await node.command('GET', 'count')).toBe('$1\r\n1\r\n');
  }
  await launcher.says(/loaded in/);
  expect(launcher.output.match(/loading the AOF|not loaded/g)).toEqual(['loading the AOF']);
}, 120_000);

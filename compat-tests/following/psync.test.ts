// @module-tag redis
import { connect } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { certificates } from '../harness/certificates.js';
import { freePorts } from '../harness/ports.js';
import { askSentinel } from '../harness/redis-sentinels.js';
import { RedisServer, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const { NEWEST_REDIS, VALKEY } = process.env;
const PROGRAMS = ['redis-server', NEWEST_REDIS, VALKEY].filter((program) => program !== undefined);
const REPLICATION = ['INFO', 'replication'];
const library = (text: string) =>
  `#!lua name=l\nredis.register_function{function_name='f',callback=function() return '${text}' end,flags={'no-writes'}}`;

async function replicaOf(port: number, program = 'redis-server', ...flags: string[]): Promise<RedisServer> {
  const replica = await RedisServer.of(program, ['--replicaof', '127.0.0.1', String(port), ...flags]);
  onTestFinished(() => replica.stop());
  await becomes(replica, REPLICATION, /master_link_status:up/);
  return replica;
}

async function lone(settings: Record<string, string> = {}): Promise<RingNode> {
  const cluster = await RingCluster.start(1, settings);
  onTestFinished(() => cluster.stop());
  return cluster.nodes[0];
}

/** Waits until the replica has all acknowledged writes. */
function caughtUp(replica: RedisServer, node: RingNode): Promise<void> {
  return until(async () => {
    const [, id, offset] = /(\w{40})\r\n:(\d+)/.exec(await node.command('KV.OFFSET')) ?? [];
    for (let look = 0; id !== undefined && look < 50; look++) {
      const info = await replica.command(...REPLICATION);
      if (
        info.includes(`master_replid:${id}`) &&
        Number(/slave_repl_offset:(\d+)/.exec(info)![1]) >= Number(offset)
      )
        return true;
    }
    return false;
  });
}

describe('three nodes', () => {
  let ring: RingCluster;
  beforeAll(async () => {
    ring = await RingCluster.start(3, { sharding: 'auto', 'sentinel-port': '0', 'http-port': '0' });
    await ring.nodes[0].command('ACL', 'SETUSER', 'copier', 'on', '>secret', '+psync', '+replconf', '+ping');
  });
  afterAll(() => ring.stop());

  it.each([...PROGRAMS.entries()])('node %i is followed by %s, with masteruser', async (at, program) => {
    const [node, other] = [ring.nodes[at], ring.nodes[(at + 1) % 3]];
    await other.command('SET', 'old', program);
    await other.command('FUNCTION', 'LOAD', 'REPLACE', library('old'));
    const replica = await replicaOf(node.port, program, '--masteruser', 'copier', '--masterauth', 'secret');
    expect(await replica.command('GET', 'old')).toContain(program);
    await becomes(replica, ['FCALL', 'f', '0'], /old/);
    await other.command('FUNCTION', 'LOAD', 'REPLACE', library('new'));
    await other.command('FLUSHALL');
    await other.command('SET', 'new', '1');
    await caughtUp(replica, other);
    expect(await replica.command('KEYS', '*')).toBe('*1\r\n$3\r\nnew\r\n');
    await becomes(replica, ['FCALL', 'f', '0'], /new/);
    await other.command('PEXPIRE', 'new', '50');
    await becomes(replica, ['DBSIZE'], /:0/);
    await other.command('FUNCTION', 'FLUSH');
    await becomes(replica, ['FUNCTION', 'LIST'], /^\*0/);
  });

  it('INFO and the metrics show a replica, which neither Sentinel nor WAIT counts', async () => {
    const [, node] = ring.nodes;
    const { port } = await replicaOf(node.port);
    await becomes(
      node,
      REPLICATION,
      new RegExp(`slave0:ip=127.0.0.1,port=${port},state=online,offset=[1-9]`),
    );
    expect(await (await fetch(`${await node.httpUrl()}/metrics`)).text()).toMatch(
      /^ringkv_psync_lag_seconds.* \d+$/m,
    );
    expect(String(await askSentinel(node, 'SENTINEL REPLICAS mymaster'))).not.toContain(`port,${port},`);
    expect(await node.command('WAIT', '3', '100')).toMatch(/^:[012]\r/);
  });
});

it('a replica follows over TLS, through SWAPDB and FLUSHDB, and resumes after a break', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const { ca, cert, key } = await certificates(folder.path, 'ours');
  const files = { 'tls-ca-cert-file': ca, 'tls-cert-file': cert, 'tls-key-file': key };
  const [port] = await freePorts(1);
  const node = await lone({ ...files, 'tls-port': String(port) });
  const flags = Object.entries(files).flatMap(([name, path]) => [`--${name}`, path]);
  const replica = await replicaOf(port, 'redis-server', '--tls-replication', 'yes', ...flags);
  await becomes(node, REPLICATION, /state=online/);
  expect(await node.command('CLIENT', 'KILL', 'TYPE', 'replica')).toBe(':1\r\n');
  for (const line of ['MSET a 1 b 2', 'SWAPDB 0 3', 'SET c 3', 'FLUSHDB', 'SET d 4'])
    await node.command(...line.split(' '));
  await caughtUp(replica, node);
  expect(await replica.command('INFO', 'keyspace')).toMatch(/db0:keys=1,.*db3:keys=2,/s);
  expect(await node.command('INFO', 'stats')).toMatch(/sync_full:1\r\nsync_partial_ok:1\r/);
});

it('a snapshot under load and the stream behind it have each write once', async () => {
  const node = await lone();
  const writer = await node.connect();
  onTestFinished(() => writer.close());
  let isOver = false;
  const write = async (): Promise<void> => {
    while (!isOver) await writer.command('RPUSH', 'list', 'x');
  };
  const writing = Promise.all(Array.from({ length: 20 }, write));
  const replicas = [await replicaOf(node.port), await replicaOf(node.port)];
  isOver = true;
  await writing;
  for (const replica of replicas) {
    await caughtUp(replica, node);
    expect(await replica.command('LLEN', 'list')).toBe(await node.command('LLEN', 'list'));
  }
});

it('a command that runs in pieces reaches the replica as one transaction', async () => {
  const node = await lone();
  const replica = await replicaOf(node.port);
  const writer = await node.connect();
  onTestFinished(() => writer.close());
  await writer.pipeline([['MSET', ...Array.from({ length: 60_000 }, (_, i) => `k${i}`)]]);
  await caughtUp(replica, node);
  expect(await replica.command('DBSIZE')).toBe(':30000\r\n');
  expect(await replica.command('INFO', 'commandstats')).toContain('cmdstat_exec:calls=1,');
});

describe('one node', () => {
  let ring: RingCluster;
  let node: RingNode;
  let replica: RedisServer;
  const copies = async () => /sync_full:\d+/.exec(await node.command('INFO', 'stats'))![0];
  async function send(...lines: string[]): Promise<void> {
    const writer = await node.connect();
    await writer.pipeline(lines.map((line) => line.split(' ')));
    writer.close();
  }
  beforeAll(async () => {
    ring = await RingCluster.start(1);
    [node] = ring.nodes;
    replica = await RedisServer.start('--replicaof', '127.0.0.1', String(node.port));
  });
  beforeEach(() => caughtUp(replica, node));
  afterAll(() => Promise.all([ring.stop(), replica.stop()]));

  it.each([
    ['FLUSHDB', 'PING'],
    ['SWAPDB 0 1', 'PING'],
    ['FLUSHALL', 'EVAL return 0'],
  ])('a transaction with %s and %s reaches the replica as one', async (flush, other) => {
    await replica.command('CONFIG', 'RESETSTAT');
    await send('MULTI', 'INCR a', 'INCR b', flush, other, 'INCR c', 'INCR d', 'EXEC');
    await caughtUp(replica, node);
    const read = ['MGET', ...'abcd'];
    expect(await replica.command(...read)).toBe(await node.command(...read));
    expect(await replica.command('INFO', 'commandstats')).toContain('cmdstat_exec:calls=1,');
  });

  it('a replica that was cut off resumes once replica-features names the feature', async () => {
    await becomes(node, REPLICATION, /state=online/);
    const before = await copies();
    await send('JSON.SET j $ 1', 'DEL j');
    await replica.process.says(/add json to/);
    await send('CONFIG SET replica-features json');
    await caughtUp(replica, node);
    expect(await copies()).toBe(before);
  });

  it('a Redis replica is disconnected while an import follows, which might be a loop', async () => {
    await send(`KV.FOLLOW BEGIN 127.0.0.1:${replica.port}`);
    onTestFinished(() => send('KV.FOLLOW END'));
    await becomes(replica, REPLICATION, /master_link_status:down/);
  });

  it('a replica gets the writes that a stopping node acknowledges', async () => {
    const writer = await node.connect();
    onTestFinished(() => writer.close());
    await writer.command('CLIENT', 'PAUSE', '1500', 'WRITE');
    const written = writer.command('SET', 'last', 'write');
    await becomes(node, ['CLIENT', 'LIST'], /cmd=set/);
    expect(await node.process.stop()).toBe(0);
    expect(await written).toBe('+OK\r\n');
    await becomes(replica, ['GET', 'last'], /write/);
  });
});

it('the SYNC that Redis sends after a refused PSYNC is refused too, even if the cause has gone', async () => {
  const node = await lone();
  const redis = await node.connect();
  onTestFinished(() => redis.close());
  await node.command('KV.FOLLOW', 'BEGIN', `127.0.0.1:${node.port}`);
  const refusal = await redis.command('PSYNC', '?', '-1');
  expect(refusal).toMatch(/^-ERR no Redis can follow/);
  await node.command('KV.FOLLOW', 'END');
  expect(await redis.command('SYNC')).toBe(refusal);
});

it('CLIENT PAUSE does not hold the acknowledgement that starts the stream', async () => {
  const node = await lone();
  const socket = connect(node.port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  let text = '';
  socket.on('data', (bytes) => {
    text += bytes.toString('latin1');
  });
  socket.write('REPLCONF capa eof\r\nPSYNC ? -1\r\n');
  await until(async () => /EOF:(\w{40}).*\1/s.test(text));
  await node.command('SET', 'before', 'the pause');
  await node.command('CLIENT', 'PAUSE', '600000', 'ALL');
  socket.write('REPLCONF ACK 0\r\n');
  await until(async () => text.includes('the pause'));
});

it('a replica that stands still is dropped at its limit, while clients go on', async () => {
  const node = await lone({ 'client-output-buffer-limit': 'replica 8mb 0 0' });
  const replica = await replicaOf(node.port);
  await becomes(node, REPLICATION, /state=online/);
  replica.process.signal('SIGSTOP');
  let writes = 0;
  await until(async () => {
    expect(await node.command('SET', 'k', `${++writes} `.repeat(250_000))).toBe('+OK\r\n');
    return (await node.command(...REPLICATION)).includes('connected_slaves:0');
  }).finally(() => replica.process.signal('SIGCONT'));
  await node.process.says(/lags by more than client-output-buffer-limit/);
  await becomes(replica, ['GETRANGE', 'k', '0', '9'], new RegExp(`\n${writes} `));
});

it.each([
  ['json', 'JSON.SET j $ 1'],
  ['field-expiries', 'HEXPIRE h 1000 FIELDS 1 f'],
  ['search', 'FT.CREATE i SCHEMA f TAG'],
])('a replica without %s is cut off by name, and keeps its data', async (feature, line) => {
  const node = await lone();
  await node.command('HSET', 'h', 'f', 'v');
  const replica = await replicaOf(node.port);
  await node.command(...line.split(' '));
  await replica.process.says(new RegExp(`add ${feature} to RingKV's setting replica-features`));
  expect(await replica.command(...REPLICATION)).toContain('master_link_status:down');
  expect(await replica.command('HGET', 'h', 'f')).toContain('v');
});

it('a snapshot is kept from a Redis whose module may be too old for a series', async () => {
  const node = await lone();
  await node.command('CONFIG', 'SET', 'replica-features', 'timeseries');
  await node.command('TS.ADD', 's', '1', 'nan');
  const older = await RedisServer.start('--replicaof', '127.0.0.1', String(node.port));
  onTestFinished(() => older.stop());
  await older.process.says(/needs Redis 8.6 \("s"\): if it can, add timeseries-nan to/);
});

it('a snapshot with field expiries is kept from Redis 7, and given to Redis 8', async () => {
  const node = await lone();
  await node.command('HSETEX', 'h', 'EX', '1000', 'FIELDS', '1', 'f', 'v');
  const older = await RedisServer.start();
  onTestFinished(() => older.stop());
  await older.command('SET', 'own', '1');
  await older.command('REPLICAOF', '127.0.0.1', String(node.port));
  await older.process.says(/a hash with field expiries \("h"\)/);
  expect(await older.command('KEYS', '*')).toBe('*1\r\n$3\r\nown\r\n');
  const time = ['HPEXPIRETIME', 'h', 'FIELDS', '1', 'f'];
  if (NEWEST_REDIS)
    expect(await (await replicaOf(node.port, NEWEST_REDIS)).command(...time)).toBe(
      await node.command(...time),
    );
});

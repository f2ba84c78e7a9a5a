// @module-tag long
import { expect, it, onTestFinished, vi } from 'vitest';
import { measure, residentMB } from '../../bench/measure.js';
import { ringkv } from '../../bench/systems.js';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster } from '../harness/servers.js';

it.runIf(process.platform === 'linux')(
  'a node keeps within memory-limit while it takes more data than that',
  async () => {
    const system = await ringkv(1, { 'memory-limit': '384mb' });
    onTestFinished(system.stop);
    await measure(system, { test: 'set', keys: 2e9, bytes: 1000, pipeline: 16, requests: 400_000 });
    // With room to spare: left alone, V8's young generation takes the node to about the limit.
    expect(residentMB(system.pids[0], 'VmHWM')).toBeLessThan(330);
  },
  120_000,
);

it('a node holds its cache to what the heap has room for, and says so', async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=128');
  const cluster = await RingCluster.start(1, { 'cache-size': '256mb' }).finally(vi.unstubAllEnvs);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  const connection = await node.connect();
  for (let key = 0; key < 200; key++)
    expect(await connection.command('SETRANGE', `${key}`, '750000', 'x')).toBe(':750001\r\n');
  await node.process.says(
    /cache-size is 256 MB, but the cache is limited to 32 MB.*--max-old-space-size=576/,
  );
  await connection.command('CONFIG', 'SET', 'cache-size', '1gb');
  await node.process.says(/cache-size is 1024 MB, but/);
});

async function nodeWithSmallHeap(settings: Record<string, string>): Promise<RespConnection> {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=128');
  const cluster = await RingCluster.start(1, settings).finally(vi.unstubAllEnvs);
  onTestFinished(() => cluster.stop());
  return cluster.nodes[0].connect();
}

it('a cache-size that the heap has no room for lets collections be as large as by default', async () => {
  const connection = await nodeWithSmallHeap({ 'cache-size': '256mb' });
  for (let length = 1; length <= 20; length++)
    expect(await connection.command('RPUSH', 'list', 'x'.repeat(1e6))).toBe(`:${length}\r\n`);
});

it('a string of a script that is longer than the heap does not end the node', async () => {
  const connection = await nodeWithSmallHeap({ 'busy-reply-threshold': '0' });
  expect(await connection.command('EVAL', "return #('x'):rep(2e8)", '0')).toContain('not enough memory');
  const end = "local text = ('a\\255\\0'):rep(1e5) return #text .. text:sub(-4)";
  expect(await connection.command('EVAL', end, '0')).toBe('$10\r\n300000\0a\xff\0\r\n');
});

it('a sharded node refuses an MGET of too many values, though it holds few of them', async () => {
  const ring = await RingCluster.start(3, { 'memory-limit': '384mb', sharding: 'dynamo', replicas: '1' });
  onTestFinished(() => ring.stop());
  const client = await ring.nodes[0].connect();
  const keys = Array.from({ length: 520 }, (_, i) => `long${i}`);
  await client.pipeline(keys.map((key) => ['SET', key, 'v'.repeat(60_000)]));
  expect((await client.command('MGET', ...keys)).slice(0, 300)).toContain('memory-limit 402653184 leaves');
  expect(await client.command('MGET', ...keys.slice(0, 100))).toHaveLength(6 + 100 * 60_010);
  expect(await client.command('EXISTS', ...keys)).toBe(':520\r\n');
}, 120_000);

it('the longest SET is never joined in the heap, not even for the slow log', async () => {
  const client = await nodeWithSmallHeap({ 'memory-limit': '512mb', 'slowlog-log-slower-than': '0' });
  const value = Buffer.alloc(127_000_001, 'abcdefg').toString('latin1');
  expect(await client.command('SET', 'long', value, 'EX', '1000')).toBe('+OK\r\n');
  expect(await client.command('SLOWLOG', 'GET')).toContain(
    `${value.slice(0, 128)}... (126999873 more bytes)`,
  );
  expect((await client.command('GET', 'long')) === `$127000001\r\n${value}\r\n`).toBe(true);
}, 120_000);

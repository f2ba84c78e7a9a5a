// Short requests whose replies are thousands of times as long as their keys' values.
import { expect, it, onTestFinished, vi } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const CLIENTS = 24;
const VALUE = 'v'.repeat(3000);
const TIMES = 4000;

async function smallNode(): Promise<RingCluster> {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=192');
  const cluster = await RingCluster.start(1, { 'memory-limit': '384mb' }).finally(vi.unstubAllEnvs);
  onTestFinished(() => cluster.stop());
  return cluster;
}

it('SORT is refused before its reply or its keys have filled the heap', async () => {
  const client = await (await smallNode()).nodes[0].connect();
  await client.command('SET', 'v1', VALUE.repeat(10));
  await client.command('RPUSH', 'same', ...Array(20_000).fill('1'));
  await client.command('RPUSH', 'distinct', ...Array.from({ length: 20_000 }, (_, i) => String(i)));
  for (const argv of [
    ['SORT', 'same', 'GET', 'v*'],
    ['EVAL', "return #redis.call('sort', 'same', 'get', 'v*')", '0'],
    ['SORT', 'distinct', 'GET', `*${VALUE.repeat(5)}`],
  ])
    expect(await client.command(...argv)).toMatch(/^-ERR this needs at least .* memory-limit/);
  expect(await client.command('SORT', 'same', 'GET', 'v*', 'LIMIT', '0', '100')).toMatch(/^\*100\r/);
});

it('a node answers more clients than its heap has room for at once', { timeout: 240_000 }, async () => {
  const cluster = await smallNode();
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.nodes[0].connect()));
  await clients[0].command('JSON.SET', 'key', '$', `["${VALUE}"]`);
  const union = `$[${Array(TIMES).fill(0)}]`;
  const lengths = clients.map(async (one) => (await one.command('JSON.GET', 'key', union)).length);
  expect(Math.min(...(await Promise.all(lengths)))).toBeGreaterThan(TIMES * VALUE.length);
});

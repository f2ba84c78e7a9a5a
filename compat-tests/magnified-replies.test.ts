// Short requests whose replies are thousands of times as long as their keys' values.
import { expect, it, onTestFinished, vi } from 'vitest';
import { RingCluster } from './harness/servers.js';

const CLIENTS = 24;
const VALUE = 'v'.repeat(3000);
const TIMES = 4000;

it('a node answers more clients than its heap has room for at once', { timeout: 240_000 }, async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=192');
  const cluster = await RingCluster.start(1, { 'memory-limit': '384mb' }).finally(vi.unstubAllEnvs);
  onTestFinished(() => cluster.stop());
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.nodes[0].connect()));
  await clients[0].command('JSON.SET', 'key', '$', `["${VALUE}"]`);
  const union = `$[${Array(TIMES).fill(0)}]`;
  const lengths = clients.map(async (one) => (await one.command('JSON.GET', 'key', union)).length);
  expect(Math.min(...(await Promise.all(lengths)))).toBeGreaterThan(TIMES * VALUE.length);
});

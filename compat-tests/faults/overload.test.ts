// @module-tag long
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import type { RespConnection } from '../harness/connection.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

let cluster: RingCluster;
afterEach(async () => {
  // A stopped process cannot be asked to end.
  for (const { process } of cluster.nodes) process.signal('SIGCONT');
  await cluster.stop();
});

async function connections(node: RingNode, count: number): Promise<RespConnection[]> {
  return Promise.all(Array.from({ length: count }, () => node.connect()));
}

it.each(['no', 'dynamo'])(
  'sharding %s: beyond max-requests clients wait, and INFO answers',
  { timeout: 120_000 },
  async (sharding) => {
    cluster = await RingCluster.start(3, { 'max-requests': '20', sharding });
    const observer = await cluster.nodes[0].connect();
    const clients = (await Promise.all(cluster.nodes.map((node) => connections(node, 2)))).flat();
    const pipelines = clients.map((client, c) =>
      client.pipeline(Array.from({ length: 300 }, (_, i) => ['INCR', `key ${c} ${i}`])),
    );
    await expect.poll(() => observer.figure('overloaded'), { timeout: 60_000 }).toBeGreaterThan(0);
    expect(new Set((await Promise.all(pipelines)).flat())).toEqual(new Set([':1\r\n']));
  },
);

it('a node that was stopped for a while holds nobody back once it goes on', { timeout: 60_000 }, async () => {
  cluster = await RingCluster.start(1, { 'max-lag': '200' });
  const [node] = cluster.nodes;
  const clients = await connections(node, 4);
  node.process.signal('SIGSTOP');
  const replies = clients.flatMap((client, c) =>
    Array.from({ length: 200 }, (_, i) => client.command('SET', `key ${c} ${i}`, 'v')),
  );
  await pause(1500);
  node.process.signal('SIGCONT');
  expect(new Set(await Promise.all(replies))).toEqual(new Set(['+OK\r\n']));
  expect(await clients[0].figure('overloaded')).toBe(0);
});

it('more than the wires can carry cuts nobody off: every write waits and succeeds', {
  timeout: 120_000,
}, async () => {
  cluster = await RingCluster.start(3, { sharding: 'dynamo' });
  const [node, other] = cluster.nodes;
  const clients = await connections(node, 4);
  const [reader] = await connections(other, 1);
  const value = 'x'.repeat(4 * 1024 * 1024);
  const answers = await Promise.all(
    clients.flatMap((client, c) =>
      Array.from({ length: 12 }, async (_, i) => {
        const key = `large ${c} ${i}`;
        return { key, reply: await client.command('SET', key, `${value}${key}`) };
      }),
    ),
  );
  for (const { reply } of answers) expect(reply).toBe('+OK\r\n');
  for (const { key } of answers) expect((await reader.command('GET', key)).endsWith(`${key}\r\n`)).toBe(true);
  for (const { process } of cluster.nodes)
    expect(process.output).not.toMatch(/nothing heard|is down|malformed message/);
});

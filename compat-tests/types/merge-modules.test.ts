import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { leaderOf } from '../harness/cluster-sight.js';
import { RingCluster, temporaryFolder } from '../harness/servers.js';

const folder = temporaryFolder();
const path = join(folder.path, 'merge.mjs');
let cluster: RingCluster;

beforeAll(async () => {
  writeFileSync(path, "export function merge() { throw new Error('bad day'); }");
  cluster = await RingCluster.start(2, { 'conflict-policy': `k module:${path}` });
});
afterAll(async () => {
  await cluster.stop();
  folder.remove();
});

it('a failing merge gives each reader an error, without flooding the log', async () => {
  // The leader runs the reads of a pipeline, and so the merges.
  const node = await leaderOf(cluster.nodes);
  const client = await node.connect();
  for (const value of ['a', 'b']) await client.command('KV.PUT', 'k', '', value);
  const replies = await client.pipeline(Array.from({ length: 200 }, () => ['GET', 'k']));
  expect(new Set(replies)).toEqual(new Set(['-SIBLINGS 2 concurrent versions, use KV.SIBLINGS\r\n']));
  await node.process.says(/bad day.*versions could not be merged/);
  expect(node.process.output.match(/versions could not be merged/g)!.length).toBeLessThan(20);
});

it('a module that was changed on only one node is reported', async () => {
  const [node, other] = cluster.nodes;
  writeFileSync(path, 'export const merge = ([newest]) => newest;');
  await node.process.stop();
  await node.start();
  await other.process.says(/conflict-policy, or a module in it, is not the same on /);
  await node.process.says(/conflict-policy, or a module in it, is not the same on /);
});

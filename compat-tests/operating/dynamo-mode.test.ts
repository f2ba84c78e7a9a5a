import { expect, it, onTestFinished } from 'vitest';
import { TestProcess } from '../harness/process.js';
import { MAIN, RingCluster, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

const WARNING = 'in Dynamo mode.* can lose acknowledged writes.* ringkv shard --consensus';

const warningsOf = ({ process }: RingNode): number =>
  process.output.match(new RegExp(`"level":40.*${WARNING}`, 'g'))?.length ?? 0;

async function ringkv({ port }: RingNode, ...args: string[]): Promise<string> {
  const command = new TestProcess(process.execPath, [MAIN, ...args, '--port', String(port)]);
  const code = await command.ended();
  return `${command.output}exit ${code}`;
}

it.each<[number, Record<string, string>]>([
  [4, {}],
  [2, { sharding: 'yes' }],
  [2, { 'cluster-redirects': 'yes' }],
])('%i founders with %j get shards', { timeout: 120_000 }, async (count, settings) => {
  const cluster = await RingCluster.start(count, settings);
  onTestFinished(() => cluster.stop());
  for (const node of cluster.nodes) expect(await node.command('INFO', 'ring')).toMatch(/^ring_shards:[1-9]/m);
  expect(cluster.nodes.filter(warningsOf)).toEqual([]);
});

it('nodes that have not asked for Dynamo mode warn of it until they get shards', async () => {
  const cluster = await RingCluster.start(4, {}, undefined, MAIN, [{}, {}, {}, { sharding: 'dynamo' }]);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  expect(await ringkv(node, 'status')).toMatch(new RegExp(`, sharded\n.*^WARNING: .*${WARNING}`, 'ms'));
  expect(await node.command('KV.RING')).not.toContain('dynamo');
  const check = (): Promise<string> => ringkv(node, 'shard', '--check');
  expect(await check()).toMatch(/already\n.*Dynamo mode.*shard --consensus.*\nexit 0$/);
  expect(await ringkv(node, 'shard')).toMatch(/already, but has no shards: .*--consensus\nexit 0$/);
  expect(await ringkv(node, 'shard', '--consensus')).toMatch(/exit 0$/);
  expect(await check()).toBe('the cluster is sharded already\nexit 0');
  expect(await ringkv(node, 'status')).not.toContain('Dynamo');
  expect(cluster.nodes.map(warningsOf)).toEqual([1, 1, 1, 0]);
  expect(await ringkv(node, 'shard', '--dynamo')).toMatch(/`ringkv unshard` first\nexit 1$/);
}, 120_000);

it('ringkv shard gives shards, and Dynamo mode only with --dynamo', async () => {
  const cluster = await RingCluster.start(2, {}, undefined, MAIN, [{ sharding: 'dynamo' }]);
  onTestFinished(() => cluster.stop());
  const [chosen, unasked] = cluster.nodes;
  const status = await ringkv(chosen, 'status');
  expect(status).toMatch(/, sharded\n.*\(Dynamo mode\)/s);
  expect(status).not.toContain('WARNING');
  expect(await ringkv(chosen, 'unshard')).toMatch(/exit 0$/);
  expect(await ringkv(chosen, 'shard')).toMatch(/one leader for each shard\nexit 0$/);
  expect(await ringkv(chosen, 'unshard')).toMatch(/exit 0$/);
  expect(await ringkv(chosen, 'shard', '--dynamo', '--consensus')).toContain('cannot be used with');
  expect(await ringkv(chosen, 'shard', '--dynamo')).toMatch(/the cluster is in Dynamo mode\nexit 0$/);
  await until(() => warningsOf(unasked) === 2);
  expect(warningsOf(chosen)).toBe(0);
}, 120_000);

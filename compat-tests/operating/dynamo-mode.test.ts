import { expect, it, onTestFinished } from 'vitest';
import { clusterSettings } from '../../server/process/cluster-settings.js';
import { Settings } from '../../server/settings/config/settings.js';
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

it('four founders without a sharding line warn of Dynamo mode until they get shards', async () => {
  const cluster = await RingCluster.start(4);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes;
  expect(await ringkv(node, 'status')).toMatch(new RegExp(`, sharded\n.*^WARNING: .*${WARNING}`, 'ms'));
  expect(await node.command('KV.RING')).not.toContain('dynamo');
  const check = (): Promise<string> => ringkv(node, 'shard', '--check');
  expect(await check()).toMatch(/already\n.*Dynamo mode.*shard --consensus.*\nexit 0$/);
  expect(await ringkv(node, 'shard', '--consensus')).toMatch(/exit 0$/);
  expect(await check()).toBe('the cluster is sharded already\nexit 0');
  expect(await ringkv(node, 'status')).not.toContain('Dynamo');
  expect(cluster.nodes.map(warningsOf)).toEqual([1, 1, 1, 1]);
  expect(await ringkv(node, 'shard', '--dynamo')).toMatch(/`ringkv unshard` first\nexit 1$/);
}, 120_000);

it('sharding dynamo and ringkv shard --dynamo mean what the older spellings mean', async () => {
  const cluster = await RingCluster.start(2, {}, undefined, MAIN, [{ sharding: 'dynamo' }]);
  onTestFinished(() => cluster.stop());
  const [chosen, unasked] = cluster.nodes;
  const status = await ringkv(chosen, 'status');
  expect(status).toMatch(/, sharded\n.*\(Dynamo mode\)/s);
  expect(status).not.toContain('WARNING');
  expect(await ringkv(chosen, 'unshard')).toMatch(/exit 0$/);
  expect(await ringkv(chosen, 'shard', '--dynamo', '--consensus')).toContain('cannot be used with');
  expect(await ringkv(chosen, 'shard', '--dynamo')).toMatch(/the cluster is in Dynamo mode\nexit 0$/);
  await until(() => warningsOf(unasked) === 2);
  expect(warningsOf(chosen)).toBe(0);
}, 120_000);

it.each(['dynamo', 'yes'])(
  'sharding %s keeps its spelling, and other nodes hear of it as yes',
  (sharding) => {
    const settings = Settings.load({ flags: { sharding }, env: {} });
    expect([settings.values.sharding, clusterSettings(settings, undefined).sharding]).toEqual([
      sharding,
      'yes',
    ]);
  },
);

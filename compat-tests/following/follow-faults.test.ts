// @module-tag long
// @module-tag redis
import { expect, it, onTestFinished } from 'vitest';
import { LAYOUTS, type Layout, startAs } from '../harness/layouts.js';
import { Move } from '../harness/move.js';
import { RedisCluster } from '../harness/redis-cluster.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';
import { contentsOf, OF_REDIS_7 } from './contents.js';
import { applied, PROMPT_SOURCE, Writers } from './writers.js';

const SLOW = { timeout: 180_000 };

async function started(layout: Layout): Promise<[RedisServer, RingCluster, Move]> {
  const [redis, cluster] = await Promise.all([RedisServer.start(...PROMPT_SOURCE), startAs(layout)]);
  const move = Move.of(redis, cluster.nodes[0]);
  onTestFinished(async () => void (await Promise.all([move.stop(), redis.stop(), cluster.stop()])));
  return [redis, cluster, move];
}

it.each(LAYOUTS)('no write is lost or counts twice, whatever is killed: %s', SLOW, async (layout) => {
  const [redis, cluster, move] = await started(layout);
  const [node] = cluster.nodes;
  const writers = new Writers(redis);
  await writers.goOn();
  const first = await move.follow();
  expect(await node.command('CLUSTER', 'INFO')).toBe(await redis.command('CLUSTER', 'INFO'));
  await writers.goOn();
  await first.stop('SIGKILL');

  const second = await move.follow();
  await writers.goOn();
  await redis.command('CLIENT', 'KILL', 'TYPE', 'replica');
  await writers.goOn();
  await node.process.stop('SIGKILL');
  await writers.goOn();
  await node.start();
  await node.serves();
  expect(await node.command('INFO', 'replication')).toContain(`import_source:127.0.0.1:${redis.port}`);
  await applied(redis, second);

  const third = await move.follow();
  expect(await second.ended()).toBe(1);
  expect(second.output).toContain('another importer has taken over');
  await writers.goOn();
  await writers.stop();
  await applied(redis, third);
  const expected = await contentsOf([redis]);
  for (const one of cluster.nodes) await expect.poll(() => contentsOf([one])).toEqual(expected);
  expect(second.output + third.output).not.toContain('copied');
});

it('follows each master of a Redis Cluster through a failover, a flush and a resharding', SLOW, async () => {
  const [source, cluster] = await Promise.all([
    RedisCluster.start(...PROMPT_SOURCE, '--repl-ping-replica-period', '1'),
    startAs('one node'),
  ]);
  const [node] = cluster.nodes;
  const { replica } = source;
  const [old, high] = source.masters;
  const move = Move.of(old, node);
  onTestFinished(async () => void (await Promise.all([move.stop(), source.stop(), cluster.stop()])));
  const mustBeEqual = async (low: RedisServer): Promise<void> => {
    const one = { ...OF_REDIS_7, databases: 1 };
    await expect.poll(() => contentsOf([node], one)).toEqual(await contentsOf([low, high], one));
  };
  const copies = (): number | undefined => importer.output.match(/keys copied/g)?.length;
  // `b` is in slot 3300, and `a` in slot 15495.
  await old.command('INCR', 'b');
  await high.command('INCR', 'a');
  const importer = await move.follow();
  await old.command('INCR', 'b');
  await high.command('INCR', 'a');
  await applied(old, importer, 2);
  await mustBeEqual(old);

  await replica.command('CLUSTER', 'FAILOVER');
  await becomes(old, ['INFO', 'replication'], /master_link_status:up/);
  await becomes(replica, ['INCR', 'b'], /^:/);
  await mustBeEqual(replica);
  expect(copies()).toBe(1);

  await replica.command('FLUSHALL');
  await replica.command('SET', '{b}new', '1');
  await until(() => copies() === 2);
  await mustBeEqual(replica);

  const [from, to] = await Promise.all(
    [high, replica].map(async (one) => /\w{40}/.exec(await one.command('CLUSTER', 'MYID'))![0]),
  );
  await becomes(replica, ['CLUSTER', 'SETSLOT', '15495', 'IMPORTING', from], /OK/);
  await becomes(high, ['CLUSTER', 'SETSLOT', '15495', 'MIGRATING', to], /OK/);
  await high.command('MIGRATE', '127.0.0.1', String(replica.port), 'a', '0', '20000');
  await importer.says(/slots are moving/);
  for (const master of [replica, high]) await master.command('CLUSTER', 'SETSLOT', '15495', 'NODE', to);
  await until(() => copies()! >= 3);
  expect(await replica.command('INCR', 'a')).toBe(':3\r\n');
  expect(await move.ends(0, 'switch')).toContain('both sides have 2 keys');
  await mustBeEqual(replica);
});

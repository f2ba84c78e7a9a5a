// @module-tag redis
// Backups, replicas and second sites of a cluster whose slot prefixes change.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { expectEnd, recorded, recording, ringkv, started } from '../following/recording.js';
import { Move } from '../harness/move.js';
import { RedisServer, type RingNode } from '../harness/servers.js';
import { becomes, until } from '../harness/waiting.js';

const SLOW = { timeout: 120_000 };
const JOBS = 20_000;
const HAS_PREFIXES = /\r\nbull:\*:\r\n/;

async function fill(node: RingNode): Promise<void> {
  for (let from = 0; from < JOBS; from += 1000)
    await node.command('MSET', ...Array.from({ length: 1000 }, (_, i) => [`bull:q:${from + i}`, 'v']).flat());
}

it('every copy that is taken while keys move has each key, and the prefixes', SLOW, async () => {
  const { nodes, dir } = await started(3);
  const [[restored], [site]] = [(await started(1)).nodes, (await started(1)).nodes];
  const [node] = nodes;
  const redis = await RedisServer.start();
  const move = Move.of(node, site);
  onTestFinished(async () => void (await Promise.all([redis.stop(), move.stop()])));
  const replica = await redis.connect();
  onTestFinished(() => replica.close());
  await fill(node);
  await recording(node, join(dir, 'history'));

  expect(await node.command('KV.PREFIXES', 'SET', 'bull:*:')).toBe('+OK\r\n');
  const backup = ringkv(node, 'backup', join(dir, 'dump.rdb'));
  await replica.command('REPLICAOF', '127.0.0.1', String(node.port));
  move.start('import', '--follow');
  await expectEnd(backup, 0, `${JOBS} keys backed up`);
  await node.command('DEL', 'bull:q:7');
  await until(async () => (await replica.command('DBSIZE')) === `:${JOBS - 1}\r\n`);
  await becomes(site, ['DBSIZE'], new RegExp(`:${JOBS - 1}\r`));
  expect(await site.command('KV.PREFIXES')).toMatch(HAS_PREFIXES);

  await recorded(join(dir, 'history'));
  await expectEnd(ringkv(restored, 'restore', join(dir, 'history')), 0, `${JOBS} keys, 1 command restored`);
  await expectEnd(ringkv(restored, 'restore', join(dir, 'dump.rdb'), '--replace'), 0, 'like the source');
  expect(await restored.command('KV.PREFIXES')).toMatch(HAS_PREFIXES);
  expect(await restored.command('DBSIZE')).toBe(`:${JOBS}\r\n`);
});

it('a backup gives its prefixes to a new node, and is refused by shards without them', SLOW, async () => {
  const { nodes, dir } = await started(1, { 'slot-prefixes': 'bull:*:' });
  const file = join(dir, 'dump.rdb');
  await nodes[0].command('SET', 'bull:q:1', 'v');
  await expectEnd(ringkv(nodes[0], 'backup', file), 0, '1 key');

  const [founder] = (await started(1, { 'load-from': dir })).nodes;
  expect(await founder.command('GET', 'bull:q:1')).toBe('$1\r\nv\r\n');
  expect(await founder.command('KV.PREFIXES')).toMatch(HAS_PREFIXES);

  const [sharded] = (await started(3, { sharding: 'consensus' })).nodes;
  await expectEnd(ringkv(sharded, 'restore', file), 1, 'the setting slot-prefixes "bull:*:"');
  expect(await sharded.command('DBSIZE')).toBe(':0\r\n');
  await expectEnd(ringkv(sharded, 'restore', file, '--partial'), 0, '1 key restored');

  const [other] = (await started(1, { 'slot-prefixes': 'bull:' })).nodes;
  await expectEnd(ringkv(other, 'restore', file), 0, 'keeps its slot prefixes "bull:"');
});

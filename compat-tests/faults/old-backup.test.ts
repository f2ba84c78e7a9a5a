import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import { CLUSTERS, startAs } from '../harness/layouts.js';
import type { RingCluster } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

const KEYS = Array.from({ length: 200 }, (_, i) => `key ${i}`);
let cluster: RingCluster | undefined;
afterEach(() => cluster?.stop());

/** riak_kv#679: the node has forgotten writes of its own which others still have. */
describe.each(CLUSTERS)('one of %s whose data folder was set back to an old backup', (layout) => {
  const tags = layout === 'three nodes' ? [] : ['long'];

  it('continues under a new incarnation, and hides no acknowledged write', { tags }, async () => {
    cluster = await startAs(layout);
    const [first, second, third] = await leaderFirst(cluster.nodes);
    const before = await first.connect();
    await before.pipeline(KEYS.map((key) => ['SET', key, 'old']));
    before.close();
    await first.process.stop('SIGTERM');
    const backup = `${first.dir}-backup`;
    cpSync(first.dir, backup, { recursive: true });
    await first.start();
    await first.serves();
    // Acknowledged by the first, which will forget it, and by the second.
    await third.process.stop('SIGKILL');
    const writer = await first.connect();
    const acknowledged = await writer.pipeline(KEYS.map((key) => ['SET', key, 'new']));
    expect(acknowledged.filter((reply) => reply !== '+OK\r\n')).toEqual([]);
    await first.process.stop('SIGKILL');
    rmSync(first.dir, { recursive: true });
    cpSync(backup, first.dir, { recursive: true });
    await Promise.all([first.start(), third.start()]);
    await first.process.says(/the data folder is older than what other nodes have seen/);
    await first.process.says(/listening on[\s\S]*listening on/);
    await Promise.all([first.serves(), second.serves(), third.serves()]);
    const appender = await first.connect();
    await appender.pipeline(KEYS.map((key) => ['APPEND', key, '!']));
    const siblings = await appender.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'KV.SIBLINGS', key]));
    expect(siblings.filter((reply) => !reply.includes('new'))).toEqual([]);
  });

  it('brings no key back whose tombstone is forgotten, though the copy is of its last run', {
    tags,
  }, async () => {
    cluster = await startAs(layout, { 'gc-grace': '1' });
    const [first, second] = await leaderFirst(cluster.nodes);
    const [deleted, kept] = [KEYS.slice(0, 100), KEYS.slice(100)];
    const client = await second.connect();
    await client.pipeline(KEYS.map((key) => ['KV.AT', 'ALL', 'SET', key, 'old']));
    // The files of the last run, under the start number of the next: as a snapshot of that one has them.
    await first.process.stop('SIGKILL');
    const backup = `${first.dir}-backup`;
    cpSync(first.dir, backup, { recursive: true });
    await first.start();
    await first.serves();
    cpSync(join(first.dir, 'ringkv.json'), join(backup, 'ringkv.json'));
    await client.pipeline(deleted.map((key) => ['DEL', key]));
    const observers = await Promise.all(cluster.nodes.map((node) => node.connect()));
    await until(async () => {
      const counts = await Promise.all(observers.map((one) => one.figure('tombstones_reaped', 'everything')));
      return counts.reduce((sum, count) => sum + count) >= deleted.length;
    });
    await first.process.stop('SIGKILL');
    rmSync(first.dir, { recursive: true });
    renameSync(backup, first.dir);
    await first.start();
    await first.process.says(/has removed the keys that the cluster deleted/);
    await first.serves();
    const reader = await first.connect();
    const reads = KEYS.map((key) => ['KV.AT', 'ALL', 'GET', key]);
    const wanted = [...deleted.map(() => '$-1\r\n'), ...kept.map(() => '$3\r\nold\r\n')];
    await until(async () => (await reader.pipeline(reads)).every((reply) => !reply.startsWith('-')));
    expect(await reader.pipeline(reads)).toEqual(wanted);
  });
});

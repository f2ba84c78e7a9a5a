// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAYOUTS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';
import { noCluster } from './clusters.js';
import { families, NOT_ON_CLUSTERS } from './index.js';
import { libraryCases } from './libraries.js';
import { differences } from './run.js';
import { type Cases, untagged } from './script.js';
import { scriptCases } from './scripts.js';

const PROTOCOLS = [2, 3] as const;

describeOn(LAYOUTS, 'answers are those of redis-server: %s', (layout) => {
  const bySlot = refusesCrossSlot(layout);
  // Shards and Dynamo mode get the families whose commands they place differently.
  const taken: Record<string, Cases> = bySlot
    ? {
        blocking: families['blocking'],
        sort: families['sort'],
        transactions: families['transactions'],
        scripts: scriptCases,
      }
    : { ...families, scripts: scriptCases, libraries: libraryCases };
  let redis: RedisServer;
  let cluster: RingCluster;
  let listed = 0;
  let played = 0;

  beforeAll(async () => {
    redis = await RedisServer.start('--databases', '16');
    // Every replica has every write at once, so that commands about the whole database see it.
    cluster = await startAs(layout, layout === 'three Dynamo nodes' ? { 'write-quorum': 'all' } : {});
  });
  afterAll(async () => {
    await Promise.all([redis?.stop(), cluster?.stop()]);
  });

  describe.each(Object.entries(taken))('%s', (_, cases) => {
    const here = Object.entries(cases).filter(
      ([title]) => layout === 'one node' || !NOT_ON_CLUSTERS.has(title),
    );
    describe.each(here)('%s', (_title, script) => {
      // A cluster takes its time for each step, so it gets the protocols in turn.
      const protocols = layout === 'one node' ? PROTOCOLS : [PROTOCOLS[listed++ % 2]];
      it.each(protocols)('RESP%i', async (resp) => {
        const { nodes } = cluster;
        const first = played++;
        const found = await differences(bySlot ? script : untagged(script), {
          redis: () => redis.connect(),
          ringkv: (client) => nodes[(first + (client === 'B' ? 1 : 0)) % nodes.length].connect(),
          resp,
          refusesCrossSlot: bySlot,
        });
        expect(found.join('\n')).toBe('');
      });
    });
  });

  it.each(PROTOCOLS)(
    'with cluster-redirects no it is a Redis without cluster support, RESP%i',
    async (resp) => {
      const [node] = cluster.nodes;
      const admin = await node.connect();
      await admin.command('CONFIG', 'SET', 'cluster-redirects', 'no');
      const found = await differences(noCluster, {
        redis: () => redis.connect(),
        ringkv: () => node.connect(),
        resp,
        refusesCrossSlot: false,
      });
      await admin.command('CONFIG', 'SET', 'cluster-redirects', 'auto');
      admin.close();
      expect(found.join('\n')).toBe('');
    },
  );
});

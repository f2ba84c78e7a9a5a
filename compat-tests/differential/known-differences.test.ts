// @module-tag redis
import { afterAll, beforeAll, expect, it } from 'vitest';
import { repliesOf } from '../cases/run.js';
import { LAYOUTS, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { describeOn } from '../suites/on-layouts.js';
import { knownDifferences } from './known-differences.js';

describeOn(LAYOUTS, 'deliberate differences from Redis are exactly as documented: %s', (layout) => {
  let redis: RedisServer;
  let cluster: RingCluster;

  beforeAll(async () => {
    redis = await RedisServer.start();
    cluster = await startAs(layout);
  });
  afterAll(async () => {
    await Promise.all([redis?.stop(), cluster?.stop()]);
  });

  const isAmong = {
    clusters: layout !== 'one node',
    'shards and Dynamo mode': refusesCrossSlot(layout),
    'Dynamo mode': layout === 'three Dynamo nodes',
  };
  const here = knownDifferences.filter(({ only }) => (only === undefined) === (layout === 'one node'));
  it.each(here.map((one) => [one.what, one] as const))(
    '%s',
    async (_, { script, only, redis: theirs, ringkv }) => {
      const [redisReplies, ringReplies] = await repliesOf(script, 2, [
        () => redis.connect(),
        () => cluster.nodes[0].connect(),
      ]);
      expect(redisReplies.at(-1)).toMatch(theirs);
      if (only !== undefined && !isAmong[only]) return expect(ringReplies.at(-1)).toMatch(theirs);
      expect(ringReplies.at(-1)).toMatch(ringkv);
      expect(ringReplies.at(-1)).not.toBe(redisReplies.at(-1));
    },
  );
});

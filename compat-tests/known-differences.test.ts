// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repliesOf } from './cases/run.js';
import { LAYOUTS, startAs } from './harness/layouts.js';
import { RedisServer, type RingCluster } from './harness/servers.js';
import { knownDifferences } from './known-differences.js';

describe.each(LAYOUTS)('deliberate differences from Redis are exactly as documented: %s', (layout) => {
  let redis: RedisServer;
  let cluster: RingCluster;

  beforeAll(async () => {
    redis = await RedisServer.start();
    cluster = await startAs(layout);
  });
  afterAll(async () => {
    await Promise.all([redis?.stop(), cluster?.stop()]);
  });

  const here = knownDifferences.filter(({ only }) => (only === undefined) === (layout === 'one node'));
  it.each(here.map((one) => [one.what, one] as const))(
    '%s',
    async (_, { script, only, redis: theirs, ringkv }) => {
      const [redisReplies, ringReplies] = await repliesOf(script, 2, [
        () => redis.connect(),
        () => cluster.nodes[0].connect(),
      ]);
      expect(redisReplies.at(-1)).toMatch(theirs);
      if (only === 'sharded clusters' && layout === 'three nodes')
        return expect(ringReplies.at(-1)).toMatch(theirs);
      expect(ringReplies.at(-1)).toMatch(ringkv);
      expect(ringReplies.at(-1)).not.toBe(redisReplies.at(-1));
    },
  );
});

// @module-tag redis
import { expect, it } from 'vitest';
import { RedisServer, RingCluster } from '../harness/servers.js';

const COMMANDS = [
  'SET a 1',
  'MOVE a 9',
  'MOVE a 1',
  'COPY a b DB 9',
  'SELECT 1',
  'COPY a b DB 0',
  'MOVE a 2',
];

it('with few databases the others are refused as by Redis, in a transaction too', async () => {
  const [ring, redis] = await Promise.all([
    RingCluster.start(1, { databases: '2' }),
    RedisServer.start('--databases', '2'),
  ]);
  try {
    const replies = [ring.nodes[0], redis].map(async (server) => {
      const connection = await server.connect();
      const commands = [...COMMANDS, 'MULTI', ...COMMANDS, 'EXEC'].map((line) => line.split(' '));
      return await connection.pipeline(commands);
    });
    const [ours, theirs] = await Promise.all(replies);
    expect(ours).toEqual(theirs);
  } finally {
    await Promise.all([ring.stop(), redis.stop()]);
  }
});

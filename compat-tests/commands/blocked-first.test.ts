// @module-tag redis
// Blocked clients are served right after the write that has brought their elements.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAYOUTS, startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

let redis: RedisServer;
beforeAll(async () => {
  redis = await RedisServer.start();
});
afterAll(() => redis.stop());

const commands = (text: string): string[][] => text.split('; ').map((line) => line.split(' '));

/** Blocks a client in each of the pops, one after the other, and then sends the pipeline. */
async function replies(
  server: Pick<RedisServer, 'connect'>,
  pops: string,
  pipeline: string,
): Promise<string[]> {
  const admin = await server.connect();
  await admin.pipeline(commands('FLUSHALL; XGROUP CREATE {t}s g $ MKSTREAM'));
  const popped: Promise<string>[] = [];
  for (const pop of commands(pops)) {
    const client = await server.connect();
    popped.push(client.command(...pop).finally(() => client.close()));
    await becomes(admin, ['INFO', 'clients'], new RegExp(`blocked_clients:${popped.length}\r`));
  }
  const own = await admin.pipeline(commands(pipeline));
  admin.close();
  return [...own, ...(await Promise.all(popped))];
}

// Dynamo mode has no leader that could order the commands of a key.
describe.each(LAYOUTS.filter((layout) => layout !== 'three Dynamo nodes'))('%s', (layout) => {
  let ring: RingCluster;
  beforeAll(async () => {
    ring = await startAs(layout);
  });
  afterAll(() => ring.stop());

  it.each([
    ['BLPOP {t}a 5', 'RPUSH {t}a 1; LPOP {t}a'],
    ['BLPOP {t}a 5', 'RPUSH {t}a 1; LLEN {t}a; DEL {t}a'],
    ['BRPOP {t}a 5', 'RPUSH {t}a 1; RPUSH {t}a 2; LRANGE {t}a 0 -1'],
    ['BLPOP {t}a 5; BRPOP {t}a 5; BLPOP {t}b {t}a 5', 'RPUSH {t}a 1 2 3 4; LPOP {t}a; LPOP {t}a'],
    ['BLPOP {t}a 5', 'MULTI; RPUSH {t}a 1 2; LPOP {t}a; EXEC; LPOP {t}a'],
    ['BLPOP {t}a 5', "EVAL return(redis.call('RPUSH','{t}a',1)) 0; RPOP {t}a"],
    ['BLMOVE {t}a {t}b LEFT LEFT 5; BLPOP {t}b 5', 'RPUSH {t}a 1; LPOP {t}b; LPOP {t}a'],
    ['BZPOPMIN {t}z 5; BZPOPMAX {t}z 5', 'ZADD {t}z 1 x 2 y; ZPOPMIN {t}z'],
    [
      'XREADGROUP GROUP g one BLOCK 5000 STREAMS {t}s >',
      'XADD {t}s 1-1 f v; XREADGROUP GROUP g two STREAMS {t}s >',
    ],
  ])('%s is served within %s as in Redis', async (pops, pipeline) => {
    const right = await replies(redis, pops, pipeline);
    // At least one of two nodes is not the leader.
    for (const node of ring.nodes.slice(0, 2)) expect(await replies(node, pops, pipeline)).toEqual(right);
  });
});

// @module-tag redis
// A single node serves blocked clients right after the write that has brought their elements.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RedisServer, RingCluster } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';

let ring: RingCluster;
let redis: RedisServer;
beforeAll(async () => {
  [ring, redis] = await Promise.all([RingCluster.start(1), RedisServer.start()]);
});
afterAll(() => Promise.all([ring.stop(), redis.stop()]));

const commands = (text: string): string[][] => text.split('; ').map((line) => line.split(' '));

/** Blocks a client in each of the pops, one after the other, and then sends the pipeline. */
async function replies(
  server: Pick<RedisServer, 'connect'>,
  pops: string,
  pipeline: string,
): Promise<string[]> {
  const admin = await server.connect();
  await admin.pipeline(commands('FLUSHALL; XGROUP CREATE s g $ MKSTREAM'));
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

it.each([
  ['BLPOP a 5', 'RPUSH a 1; LPOP a'],
  ['BLPOP a 5', 'RPUSH a 1; LLEN a; DEL a'],
  ['BRPOP a 5', 'RPUSH a 1; RPUSH a 2; LRANGE a 0 -1'],
  ['BLPOP a 5; BRPOP a 5; BLPOP b a 5', 'RPUSH a 1 2 3 4; LPOP a; LPOP a'],
  ['BLPOP a 5', 'MULTI; RPUSH a 1 2; LPOP a; EXEC; LPOP a'],
  ['BLPOP a 5', "EVAL return(redis.call('RPUSH','a',1)) 0; RPOP a"],
  ['BLMOVE a b LEFT LEFT 5; BLPOP b 5', 'RPUSH a 1; LPOP b; LPOP a'],
  ['BZPOPMIN z 5; BZPOPMAX z 5', 'ZADD z 1 x 2 y; ZPOPMIN z'],
  ['XREADGROUP GROUP g one BLOCK 5000 STREAMS s >', 'XADD s 1-1 f v; XREADGROUP GROUP g two STREAMS s >'],
])('%s is served within %s as in Redis', async (pops, pipeline) => {
  expect(await replies(ring.nodes[0], pops, pipeline)).toEqual(await replies(redis, pops, pipeline));
});

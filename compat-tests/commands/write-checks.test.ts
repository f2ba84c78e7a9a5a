// @module-tag redis
// What a pause, a lack of replicas and a lack of memory apply to, and the deepest reply of a script.
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encode } from '../harness/connection.js';
import { RedisServer, RingCluster, type RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';

type Server = RedisServer | RingNode;
const script = (text: string) => ['EVAL', text, '1', 'k'];
const READS = "return redis.call('get', KEYS[1])";
const SCRIPTS = [
  READS,
  `#!lua flags=no-writes\n${READS}`,
  `#!lua\n${READS}`,
  "return redis.pcall('del', KEYS[1])",
].map(script);

describe.each([1, 3])('%i nodes, as Redis', (count) => {
  let cluster: RingCluster;
  let redis: RedisServer;
  beforeAll(async () => {
    [cluster, redis] = await Promise.all([RingCluster.start(count), RedisServer.startNewest()]);
  });
  afterAll(() => Promise.all([cluster.stop(), redis.stop()]));

  async function expectSame(play: (server: Server) => Promise<unknown>, nodes = cluster.nodes) {
    const theirs = await play(redis);
    for (const node of nodes) expect(await play(node)).toEqual(theirs);
  }

  const withSetting = (name: string, value: string, commands: string[][]) => async (server: Server) =>
    (await server.connect()).pipeline([
      ['CONFIG', 'SET', name, value],
      ...commands,
      ['CONFIG', 'SET', name, '0'],
    ]);

  it('min-replicas-to-write lets scripts read', () =>
    expectSame(
      withSetting('min-replicas-to-write', '5', [
        ...SCRIPTS,
        script("redis.call('set', KEYS[1], 1)"),
        ['MULTI'],
        SCRIPTS[0],
        SCRIPTS[3],
        ['EXEC'],
        ['GET', 'k'],
      ]),
    ));

  it('CLIENT PAUSE WRITE holds what may be replicated', () =>
    expectSame(
      async (server) => {
        const lone = [
          ['PUBLISH', 'c', 'm'],
          ['SPUBLISH', 'c', 'm'],
          ['PFCOUNT', 'k'],
          ['GET', 'k'],
          ['FUNCTION', 'FLUSH'],
          ...SCRIPTS,
        ];
        const outcomes: string[] = [];
        for (const commands of [...lone.map((argv) => [argv]), [['MULTI'], lone[0], ['EXEC']]]) {
          await server.command('CLIENT', 'PAUSE', '600000', 'WRITE');
          let isAnswered = false;
          const replies = (await server.connect()).pipeline(commands).then(() => {
            isAnswered = true;
          });
          await until(async () => isAnswered || / flags=x?b/.test(await server.command('CLIENT', 'LIST')));
          outcomes.push(`${commands}: ${isAnswered ? 'runs' : 'waits'}`);
          await server.command('CLIENT', 'UNPAUSE');
          await replies;
        }
        return outcomes;
      },
      [cluster.nodes[0]],
    ));

  it.each(['t[1] = t', 't.map = {k = t}'])('a table that contains itself ends in an error: %s', (text) =>
    expectSame(async ({ port }) => {
      const socket = connect(port, '127.0.0.1');
      socket.write(encode(script(`local t = {} ${text} return t`)) + encode(['QUIT']));
      const reply = (await socket.toArray()).join('');
      return [reply.length, reply.slice(-80)];
    }),
  );

  it('maxmemory 1 refuses the first write', () =>
    expectSame(withSetting('maxmemory', '1', [['SET', 'k', 'v']]), [cluster.nodes[0]]));
});

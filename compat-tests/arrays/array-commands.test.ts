// @module-tag redis
// Every command on arrays, beside Redis. `DIFFERENTIAL_SEED` plays other random commands.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { arrayType } from '../../server/types/array/index.js';
import { differencesBetween, MANNERS, type Way } from '../differential/manners.js';
import { Random } from '../differential/random.js';
import { type Reply, sameTree } from '../differential/reply-tree.js';
import { startAs } from '../harness/layouts.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, type RingCluster, type RingNode } from '../harness/servers.js';
import { send } from '../vector-sets/contents.js';
import { LAST, randomArithmetic, randomCommands, randomSearches, randomWrite, WRITTEN } from './commands.js';

type Argv = readonly string[];

const SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const NAMES = arrayType.commands.map(({ name }) => name).sort();

/** A Lua table forgets the order of a map. */
function inOrder(reply: Reply): Reply {
  if (reply.type !== '%') return reply;
  const pairs = reply.elements.flatMap((name, i, all) => (i % 2 === 0 ? [[name, all[i + 1]]] : []));
  return { ...reply, elements: pairs.sort(([a], [b]) => a.text.localeCompare(b.text)).flat() };
}

function areSame(_: Argv, ours: Reply, theirs: Reply, isInScript: boolean): boolean {
  return isInScript ? sameTree(inOrder(ours), inOrder(theirs)) : sameTree(ours, theirs);
}

describe.runIf(process.env['NEWEST_REDIS']).each(['one node', 'three nodes', 'three sharded nodes'] as const)(
  'arrays answer as those of Redis: %s',
  (layout) => {
    let redis: RedisServer;
    let cluster: RingCluster;
    let played = 0;
    const longIfCluster = layout === 'one node' ? {} : { tags: ['long'] };

    beforeAll(async () => {
      [redis, cluster] = await Promise.all([RedisServer.startNewest(), startAs(layout)]);
    });
    afterAll(() => Promise.all([redis?.stop(), cluster?.stop()]));

    function differences(commands: readonly Argv[], way: Way = 'plainly', resp = '2'): Promise<string> {
      const node = cluster.nodes[played++ % cluster.nodes.length];
      return differencesBetween([node, redis], commands, [way, resp], areSame);
    }

    it.each(MANNERS)('written commands, %s, RESP%s', async (way, resp) => {
      expect(await differences(WRITTEN, way, resp)).toBe('');
    });

    it.each(MANNERS)('random commands, %s, RESP%s', longIfCluster, async (way, resp) => {
      const random = new Random(SEED * 1000 + played);
      const count = 900 / cluster.nodes.length;
      const commands = random.list(count, count, () => randomCommands(random, way !== 'in a script')).flat();
      expect(await differences(commands, way, resp)).toBe('');
    });

    it.each(['plainly', 'in a script'] as const)(
      'long replies and long work, %s',
      longIfCluster,
      async (way) => {
        const fill = Array.from({ length: 12 }, (_, part) => [
          'ARINSERT',
          '{v}a',
          ...Array.from({ length: 1000 }, (_, i) => `${part}${i}.${'25'.repeat(i % 20)}`),
        ]);
        const lines = `ARSCAN K ${LAST} 0; ARGETRANGE K 20000 0; ARGREP K - + RE ^[0-8].*5$ WITHVALUES; AROP K 0 99999 SUM
        ARGREP K + - MATCH 777; ARRING K 11000 x; ARLASTITEMS K 99999; ARDELRANGE K 100 4000; ARDELRANGE K 50 10900
        ARSET K 7 ${'ab'.repeat(300_000)}c; ARGREP K 0 9 RE (a|b)*c$ GLOB *a?c AND; ARSCAN K 0 ${LAST}; ARNEXT K`;
        const commands = lines.split(/[;\n]\s*/).map((line) => line.split(' ').with(1, '{v}a'));
        expect(await differences([...fill, ...commands], way)).toBe('');
      },
    );

    it('keyspace events', async () => {
      const random = new Random(SEED);
      const writes = [...WRITTEN, ...random.list(100, 100, () => randomWrite(random))].filter(([name]) =>
        name.startsWith('AR'),
      );
      const eventsOn = async (server: RedisServer | RingNode): Promise<unknown[]> => {
        const [listener, link] = await Promise.all([server.connect(), server.connect()]);
        onTestFinished(() => void [listener.close(), link.close()]);
        await send(server, [['FLUSHALL'], ['CONFIG', 'SET', 'notify-keyspace-events', 'Eagn']]);
        await listener.command('PSUBSCRIBE', '__key*');
        await link.pipeline([...writes, ['ARSET', '{v}end', '0', 'x']]);
        const events: unknown[] = [];
        while (!String(events.at(-1)).includes('{v}end')) events.push(parseReply(await listener.next()));
        await send(server, [['CONFIG', 'SET', 'notify-keyspace-events', '']]);
        return events;
      };
      expect(await eventsOn(cluster.nodes.at(-1)!)).toEqual(await eventsOn(redis));
    });

    if (layout !== 'one node') return;

    it('the commands, with their flags, categories and keys', async () => {
      for (const server of [redis, cluster.nodes[0]])
        expect((parseReply(await server.command('ACL', 'CAT', 'array')) as string[]).sort()).toEqual(NAMES);
      expect(new Set(WRITTEN.map(([name]) => name.toLowerCase())).isSupersetOf(new Set(NAMES))).toBe(true);
      expect(await differences(NAMES.map((name) => ['COMMAND', 'INFO', name]))).toBe('');
    });

    it('arithmetic', async () => {
      const random = new Random(SEED);
      expect(await differences(random.list(500, 500, () => randomArithmetic(random)).flat())).toBe('');
    });

    it('patterns', async () => {
      expect(await differences(randomSearches(new Random(SEED), 4000))).toBe('');
    });
  },
);

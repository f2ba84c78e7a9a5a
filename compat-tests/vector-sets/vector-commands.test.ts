// @module-tag redis
// Every command on vector sets, beside Redis. `DIFFERENTIAL_SEED` and `DIFFERENTIAL_SEQUENCES` play others.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { differencesBetween, MANNERS, type Way } from '../differential/manners.js';
import { Random } from '../differential/random.js';
import { parseReply } from '../differential/reply-tree.js';
import { startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { randomCommand, WRITTEN } from './commands.js';
import { clustered, recallOf, type Server, send } from './contents.js';
import { areSame } from './same-reply.js';

type Argv = readonly string[];

const SEQUENCES = Number(process.env['DIFFERENTIAL_SEQUENCES'] ?? 1);
const FIRST_SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);

describe.runIf(process.env['NEWEST_REDIS']).each(['one node', 'three nodes', 'three sharded nodes'] as const)(
  'vector sets answer as those of Redis: %s',
  (layout) => {
    let redis: RedisServer;
    let cluster: RingCluster;
    let played = 0;
    const longIfCluster = layout === 'one node' ? {} : { tags: ['long'] };

    beforeAll(async () => {
      [redis, cluster] = await Promise.all([RedisServer.startNewest(), startAs(layout)]);
    });
    afterAll(() => Promise.all([redis?.stop(), cluster?.stop()]));

    function differences(commands: readonly Argv[], way: Way, resp: string): Promise<string> {
      const node = cluster.nodes[played++ % cluster.nodes.length];
      return differencesBetween([node, redis], commands, [way, resp], areSame);
    }

    it.each([
      '+@all -@write',
      '+@all -@read',
      '+@all -@fast',
      '+@all -@slow',
      '+@read +@write +@fast +@slow',
    ])('the rules %s allow the same commands', async (rules) => {
      const names = [...new Set(WRITTEN.map(([name]) => name.toUpperCase()))].filter((name) =>
        name.startsWith('V'),
      );
      const verdicts = async (server: Server): Promise<boolean[]> => {
        const link = await server.connect();
        await link.pipeline([['ACL', 'SETUSER', 'u', 'reset', 'on', 'nopass', '~*', ...rules.split(' ')]]);
        const arities = (await link.pipeline(names.map((name) => ['COMMAND', 'INFO', name]))).map((reply) =>
          Math.abs(Number(parseReply(reply).elements[0].elements[1].text)),
        );
        const asked = names.map((name, i) => [
          'ACL',
          'DRYRUN',
          'u',
          name,
          ...Array(arities[i] - 1).fill('1'),
        ]);
        const replies = await link.pipeline(asked).finally(() => link.close());
        return replies.map((reply) => parseReply(reply).text === 'OK');
      };
      expect(names).toHaveLength(13);
      expect(await verdicts(cluster.nodes[0])).toEqual(await verdicts(redis));
    });

    it.each(MANNERS)('written commands, %s, RESP%s', async (way, resp) => {
      expect(await differences(WRITTEN, way, resp)).toBe('');
    });

    it.each(MANNERS)('random commands, %s, RESP%s', longIfCluster, async (way, resp) => {
      for (let n = 0; n < SEQUENCES; n++) {
        const seed = FIRST_SEED * 1000 + played;
        const random = new Random(seed);
        const count = 1000 / cluster.nodes.length;
        const commands = random.list(Math.floor(count), Math.floor(count), () => randomCommand(random));
        expect(await differences(commands, way, resp), `seed ${seed}`).toBe('');
      }
    });

    it.each(['Q8', 'NOQUANT'])("a search of a %s set has at least Redis's recall", async (option) => {
      const vector = clustered(new Random(FIRST_SEED), 48, 5);
      const adds = Array.from({ length: 1000 }, (_, i) => ['VADD', option, 'FP32', vector(), `${i}`, option]);
      const node = cluster.nodes.at(-1)!;
      await Promise.all([send(redis, adds), send(node, adds)]);
      const queries = Array.from({ length: 30 }, vector);
      const ours = await recallOf(node, redis, option, queries);
      expect(ours).toBeGreaterThanOrEqual(await recallOf(redis, redis, option, queries));
    });
  },
);

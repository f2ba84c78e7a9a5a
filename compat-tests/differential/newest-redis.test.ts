// @module-tag redis
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { geoCases } from '../cases/geo.js';
import { hyperloglogCases } from '../cases/hyperloglog.js';
import { newestCases } from '../cases/newest.js';
import { newestStringCases } from '../cases/newest-strings.js';
import { differences } from '../cases/run.js';
import { untagged } from '../cases/script.js';
import { startAs } from '../harness/layouts.js';
import { RedisServer, type RingCluster } from '../harness/servers.js';
import { newestStreamEvents } from '../pubsub/scenes.js';
import { playOnBoth, Stage } from '../tracking/stage.js';
import { compare, report, type Servers } from './compare.js';
import { sequenceOf } from './generator.js';
import { parseReply } from './reply-tree.js';

/** On a node alone, in each protocol. `DIFFERENTIAL_SEED` and `DIFFERENTIAL_SEQUENCES` play others. */
const SEQUENCES = Number(process.env['DIFFERENTIAL_SEQUENCES'] ?? 150);
const FIRST_SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const DIFFERENCES_SHOWN = 5;

// `.ci/run` installs a newer Redis than Debian has.
describe.runIf(process.env['NEWEST_REDIS']).each(['one node', 'three nodes'] as const)(
  'collections do what those of the newest Redis do: %s',
  (layout) => {
    const count = layout === 'one node' ? 1 : 3;
    const sequences = SEQUENCES / count ** 2;
    let redis: RedisServer;
    let cluster: RingCluster;
    let played = 0;

    beforeAll(async () => {
      redis = await RedisServer.startNewest('--databases', '16');
      cluster = await startAs(layout);
    });
    afterAll(async () => {
      await Promise.all([redis?.stop(), cluster?.stop()]);
    });

    const serversFor = (resp: 2 | 3, node: number): Servers => ({
      redis: () => redis.connect(),
      ringkv: () => cluster.nodes[node % count].connect(),
      resp,
      refusesCrossSlot: false,
    });

    it.each([2, 3] as const)('random commands, RESP%i', { timeout: 120_000 }, async (resp) => {
      const different: string[] = [];
      for (let n = 0; n < sequences && different.length < DIFFERENCES_SHOWN; n++) {
        const seed = FIRST_SEED + n * 2 + (resp - 2);
        const sequence = sequenceOf(seed, {
          oneSlot: false,
          layout,
          keyspace: false,
          newest: true,
        });
        const servers = serversFor(resp, seed);
        const outcome = await compare(sequence.commands, servers);
        if (outcome.kind === 'different') different.push(await report(sequence, servers));
      }
      expect(different.join('\n\n')).toBe('');
    });

    it.each(Object.entries({ ...newestCases, ...geoCases, ...hyperloglogCases, ...newestStringCases }))(
      '%s',
      async (_, script) => {
        for (const resp of [2, 3] as const) {
          const found = await differences(untagged(script), serversFor(resp, played++));
          expect(found.join('\n')).toBe('');
        }
      },
    );

    it(newestStreamEvents.what, async () => {
      // So that no connection has an id that could be a count.
      for (const server of [redis, ...cluster.nodes])
        for (let i = 0; i < 5; i++) (await server.connect()).close();
      const ours = new Stage(...cluster.nodes.map(({ port }) => port));
      await playOnBoth(new Stage(redis.port), ours, newestStreamEvents.lines.trim().split('\n'));
    });

    it('CLIENT KILL MAXAGE closes a connection once it has that age', async () => {
      for (const server of [redis, cluster.nodes[0]]) {
        const old = await server.connect();
        const id = parseReply(await old.command('CLIENT', 'ID')).text;
        await expect.poll(() => old.command('CLIENT', 'INFO')).not.toContain(' age=0 ');
        const kill = (age: string) => server.command('CLIENT', 'KILL', 'ID', id, 'MAXAGE', age);
        expect([await kill('500'), await kill('1')]).toEqual([':0\r\n', ':1\r\n']);
      }
    });

    it('dumps of hashes with fields that expire, short and long', async () => {
      const [theirs, ours] = await Promise.all([redis.connect(), cluster.nodes[0].connect()]);
      const hash = ['x', '1', 'y', '-300', 'z', 'text'];
      for (const value of ['short', 'long'.repeat(100)])
        for (const [from, to] of [
          [ours, theirs],
          [theirs, ours],
        ]) {
          await from.command('DEL', 'h');
          await from.command('HSET', 'h', ...hash, 'last', value);
          await from.command('HPEXPIREAT', 'h', '4102444800123', 'FIELDS', '1', 'x');
          await from.command('HPEXPIREAT', 'h', '9102444800123', 'FIELDS', '2', 'z', 'last');
          const dump = parseReply(await from.command('DUMP', 'h')).text;
          expect(await to.command('RESTORE', 'h', '0', dump, 'REPLACE')).toBe('+OK\r\n');
          const read = [
            ['HMGET', 'h', 'x', 'y', 'z', 'last'],
            ['HPEXPIRETIME', 'h', 'FIELDS', '4', 'x', 'y', 'z', 'last'],
          ];
          expect(await to.pipeline(read)).toEqual(await from.pipeline(read));
        }
      theirs.close();
      ours.close();
    });
  },
);

// @module-tag redis

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { stepsOf } from '../cases/script.js';
import type { RespConnection } from '../harness/connection.js';
import { type Layout, refusesCrossSlot, startAs } from '../harness/layouts.js';
import { IS_LONG } from '../harness/long.js';
import { DIST_MAIN, RedisServer, type RingCluster } from '../harness/servers.js';
import { compare, report, type Servers } from './compare.js';
import { sequenceOf } from './generator.js';
import { remembered } from './remembered.js';

/** Of each kind of server and protocol. `DIFFERENTIAL_SEED` and `DIFFERENTIAL_SEQUENCES` play others. */
const SEQUENCES = Number(process.env['DIFFERENTIAL_SEQUENCES'] ?? (IS_LONG ? 400 : 60));
const FIRST_SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const DIFFERENCES_SHOWN = 5;
const TINY_PAGES = new URL('../../dist/compat-tests/harness/tiny-pages.js', import.meta.url);
const DYNAMO = 'three Dynamo nodes';

interface Setup {
  readonly title: string;
  readonly layout: Layout;
  readonly keyspace: boolean;
  /** Of `SEQUENCES`. */
  readonly share: number;
  readonly settings: Record<string, string>;
  /** Every command with keys goes through a register. */
  readonly serial?: true;
  /** A few elements make a collection paged, and hardly any page stays in memory. */
  readonly tinyPages?: true;
  readonly tags?: string[];
}

const SETUPS: readonly Setup[] = [
  { title: 'a node alone', layout: 'one node', keyspace: true, share: 1, settings: {}, tags: ['long'] },
  { title: 'three nodes', layout: 'three nodes', keyspace: true, share: 0.75, settings: {} },
  {
    title: 'a node with tiny pages',
    layout: 'one node',
    keyspace: true,
    share: 0.3,
    settings: {},
    tinyPages: true,
    tags: ['long'],
  },
  {
    title: 'three nodes with tiny pages',
    layout: 'three nodes',
    keyspace: true,
    share: 0.1,
    settings: {},
    tinyPages: true,
  },
  { title: 'three sharded nodes', layout: 'three sharded nodes', keyspace: true, share: 0.5, settings: {} },
  { title: DYNAMO, layout: DYNAMO, keyspace: false, share: 0.25, settings: {}, tags: ['long'] },
  {
    title: 'three Dynamo nodes, writes on all',
    layout: DYNAMO,
    keyspace: true,
    share: 0.15,
    settings: { 'write-quorum': 'all' },
    tags: ['long'],
  },
  {
    title: 'three Dynamo nodes, all at SERIAL',
    layout: DYNAMO,
    keyspace: false,
    share: 0.1,
    settings: {},
    serial: true,
    tags: ['long'],
  },
];

for (const { title, layout, keyspace, share, settings, serial, tinyPages, tags = [] } of SETUPS)
  describe(`random commands get what redis-server answers: ${title}`, { tags }, () => {
    const bySlot = refusesCrossSlot(layout);
    const sequences = SEQUENCES * share;
    let redis: RedisServer;
    let cluster: RingCluster;

    beforeAll(async () => {
      redis = await RedisServer.start('--databases', '16');
      if (tinyPages) vi.stubEnv('NODE_OPTIONS', `--import=${TINY_PAGES}`);
      // The bundled program has modules of its own.
      cluster = await startAs(layout, settings, tinyPages && DIST_MAIN).finally(() => vi.unstubAllEnvs());
    });
    afterAll(async () => {
      await Promise.all([redis.stop(), cluster.stop()]);
    });

    async function connectTo(node: number): Promise<RespConnection> {
      const connection = await cluster.nodes[node % cluster.nodes.length].connect();
      if (serial) await connection.command('KV.CONSISTENCY', 'READ', 'SERIAL', 'WRITE', 'SERIAL');
      return connection;
    }

    const serversFor = (resp: 2 | 3, node: number): Servers => ({
      redis: () => redis.connect(),
      ringkv: () => connectTo(node),
      resp,
      refusesCrossSlot: bySlot,
    });

    it.each(Object.entries(remembered))('%s', async (_, script) => {
      const commands = stepsOf(script).map(({ argv }) => argv);
      for (let time = 0; time < (IS_LONG ? 12 : 6); time++)
        expect(await compare(commands, serversFor(2, time))).toEqual({ kind: 'same' });
    });

    it.each([2, 3] as const)('RESP%i', { timeout: 120_000 }, async (resp) => {
      const different: string[] = [];
      let crossSlot = 0;
      for (let n = 0; n < sequences && different.length < DIFFERENCES_SHOWN; n++) {
        const seed = FIRST_SEED + n * 2 + (resp - 2);
        const oneSlot = bySlot && (serial === true || seed % 3 > (layout === DYNAMO ? 0 : 1));
        const sequence = sequenceOf(seed, { oneSlot, layout, keyspace });
        const servers = serversFor(resp, seed % 7);
        const outcome = await compare(sequence.commands, servers);
        if (outcome.kind === 'cross slot') crossSlot++;
        if (outcome.kind === 'different') different.push(await report(sequence, servers));
      }
      expect(different.join('\n\n')).toBe('');
      if (tinyPages)
        expect(await cluster.nodes[0].command('INFO', 'memory')).toMatch(/^page_checkpoints:[1-9]/m);
      // At SERIAL also what would be cut per key.
      expect(crossSlot).toBeLessThan(3 + sequences / (serial ? 5 : 10));
    });
  });

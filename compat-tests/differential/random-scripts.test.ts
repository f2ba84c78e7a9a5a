// @module-tag long
// @module-tag redis
import { expect, it } from 'vitest';
import { startAs } from '../harness/layouts.js';
import { RedisServer } from '../harness/servers.js';
import { compare, report, type Servers } from './compare.js';
import { scriptsOf } from './random-script.js';

/** `SCRIPTS_SEED` and `SCRIPTS_SEQUENCES` play others. */
const FIRST_SEED = Number(process.env['SCRIPTS_SEED'] ?? 1);
const SEQUENCES = Number(process.env['SCRIPTS_SEQUENCES'] ?? 40);
const DIFFERENCES_SHOWN = 5;

// On several nodes each goes through a register.
it.each([
  { layout: 'one node', share: 1, hashTag: '' },
  { layout: 'three nodes', share: 0.2, hashTag: '' },
  { layout: 'three sharded nodes', share: 0.05, hashTag: '{s}' },
  { layout: 'three Dynamo nodes', share: 0.05, hashTag: '{s}' },
] as const)(
  'random scripts answer, and leave behind, what they do in redis-server: $layout',
  {
    timeout: 300_000,
  },
  async ({ layout, share, hashTag }) => {
    const [redis, ring] = await Promise.all([RedisServer.start(), startAs(layout)]);
    const found: string[] = [];
    try {
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEQUENCES * share; seed++) {
        const servers: Servers = {
          redis: () => redis.connect(),
          ringkv: () => ring.nodes[seed % ring.nodes.length].connect(),
          resp: seed % 2 === 0 ? 2 : 3,
          refusesCrossSlot: false,
        };
        const sequence = scriptsOf(seed, hashTag);
        if ((await compare(sequence.commands, servers)).kind === 'same') continue;
        found.push(await report(sequence, servers));
        if (found.length === DIFFERENCES_SHOWN) break;
      }
    } finally {
      await Promise.all([redis.stop(), ring.stop()]);
    }
    expect(found).toEqual([]);
  },
);

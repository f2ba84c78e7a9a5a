// Searches for the nearest vectors beside writers, while real nodes die and are refilled.
import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, it } from 'vitest';
import { leaderFirst, MOVE_MS, stableRing } from '../harness/cluster-sight.js';
import { settles } from '../harness/waiting.js';
import { createIndex, HASHES, knn, SET_SEARCHERS, VECTOR_SET } from '../sim/vectors/stores.js';
import { DIMENSIONS, expectDone, lead, threeNodes, VectorLoad } from './vector-load.js';

/** Each probe starts a process, and a refill gives way while the machine is busy. */
const PROBE_PAUSE_MS = 1000;

describe.each([
  { count: 4500, rounds: 1, tags: [] },
  { count: 20_000, rounds: 2, tags: ['long'] },
])('among $count vectors, searches beside writers stay right', ({ count, rounds, tags }) => {
  const options = { tags, timeout: 200_000 * rounds };

  it('through a failover and a refill', options, async () => {
    const nodes = await threeNodes();
    const load = new VectorLoad(nodes);
    await expectDone(nodes[0], [
      createIndex('flat', 'FLAT', DIMENSIONS),
      createIndex('hnsw', 'HNSW', DIMENSIONS),
    ]);
    const [hashes, set] = [await load.write(HASHES, count), await load.write(VECTOR_SET, count)];
    load.search(hashes, knn('flat', true), knn('hnsw', false));
    load.search(set, ...SET_SEARCHERS);
    for (let round = 0; round < rounds; round++) {
      await load.progress();
      const [victim] = await leaderFirst(nodes);
      await victim.process.stop('SIGKILL');
      await load.progress();
      rmSync(victim.dir, { recursive: true });
      await victim.start();
      await settles(() => pause(PROBE_PAUSE_MS).then(() => victim.isReady()), Boolean, MOVE_MS);
      await stableRing(nodes);
      const [successor] = await leaderFirst(nodes);
      await lead(nodes, victim);
      await load.progress();
      // This node still has the codes of its last term, which lack the writes since.
      await lead(nodes, successor);
    }
    await load.end();
  });
});

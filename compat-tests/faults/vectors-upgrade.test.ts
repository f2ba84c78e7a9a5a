// Searches for the nearest vectors beside writers, while real nodes are upgraded.
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { stableRing } from '../harness/cluster-sight.js';
import { MAIN, type RingNode } from '../harness/servers.js';
import { becomes } from '../harness/waiting.js';
import { createIndex, HASHES, knn, SET_SEARCHERS, VECTOR_SET } from '../sim/vectors/stores.js';
import { DIMENSIONS, expectDone, lead, threeNodes, VectorLoad } from './vector-load.js';

const { OLDER_BUILD } = process.env;

describe.each([
  { count: 4500, timeout: 200_000, tags: [] },
  { count: 20_000, timeout: 400_000, tags: ['long'] },
])('among $count vectors, searches beside writers stay right', ({ count, ...options }) => {
  it.runIf(OLDER_BUILD)('through an upgrade from 0.36.0', options, async () => {
    const nodes = await threeNodes(resolve(OLDER_BUILD!, 'dist/server/main.js'));
    const load = new VectorLoad(nodes);
    await expectDone(nodes[0], [
      createIndex('flat', 'FLAT', DIMENSIONS),
      // In 0.36.0 this makes an exact field, like those of the releases before 0.35.0.
      createIndex('old', 'HNSW', DIMENSIONS).with(0, 'FT._CREATEIFNX'),
    ]);
    const hashes = await load.write(HASHES, count);
    load.search(hashes, knn('flat', true), knn('old', true));
    load.search(await load.write(VECTOR_SET, count / 10), ...SET_SEARCHERS);
    const upgrade = async (node: RingNode): Promise<void> => {
      await load.progress();
      expect(await node.process.stop()).toBe(0);
      node.main = MAIN;
      await node.start();
      await stableRing(nodes);
      for (const one of nodes) await becomes(one, ['INFO', 'ringkv'], /^hints:0\r$/m);
    };
    await upgrade(nodes[0]);
    await lead(nodes, nodes[0]);
    await expectDone(nodes[0], [createIndex('mixed', 'HNSW', DIMENSIONS)]);
    load.search(hashes, knn('mixed', false));
    await load.progress();
    await lead(nodes, nodes[2]);
    // An older member writes the catalog anew.
    await expectDone(nodes[2], [createIndex('late', 'HNSW', DIMENSIONS)]);
    await upgrade(nodes[1]);
    await upgrade(nodes[2]);
    // A copy of a definition has `HNSW` only for an exact field.
    expect((await nodes[0].command('KV.INDEXES')).match(/hnsw/gi)).toEqual(['HNSW', 'hnsw', 'hnsw']);
    await load.end();
  });
});

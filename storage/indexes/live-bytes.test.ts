import { expect, it } from 'vitest';
import { bodyKey } from '../records/key-layout.js';
import { StoreBench } from '../records/record-store.test-support.js';
import { SET } from '../values/version-type.js';
import { BodyWalk } from './live-bytes.js';

it('measures a full batch of collections whose rows were all read ahead', () => {
  const bench = new StoreBench();
  const keys = Array.from({ length: 1000 }, (_, hash) => ({ db: 0, slot: 0, hash, key: `key ${hash}` }));
  for (const key of keys)
    bench.store.putRow(Buffer.concat([bodyKey(key, 0), Buffer.alloc(32)]), Buffer.alloc(1));
  bench.settle();
  let measured = 0;
  const walk = new BodyWalk(bench.store, () => measured++);
  const head = { writer: bench.writer, hlc: 1, type: SET, expireAt: 0, payload: '\0'.repeat(64) } as const;
  for (const key of keys) walk.add(key, head);
  const ends: unknown[] = [];
  walk.catchUp((error) => ends.push(error));
  bench.settle();
  expect([ends, measured]).toEqual([[null], keys.length]);
});

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, expect, it } from 'vitest';
import type { CompletionCallback, StorageEngine } from '../engine/index.js';
import { BodyBench, elementsOf } from './bodies.test-support.js';
import { freedPagesDeletionKey, largeValueRowPrefix, pendingDeletionRange } from './key-layout.js';
import { encodePendingRowDeletion, PAGE_RECLAIM_GRACE_PERIOD, PageReclaimer } from './reclaimer.js';
import { IncomingLargeValueWriter } from './staged-body.js';
import { useTinyPages } from './tiny-pages.js';

afterAll(useTinyPages());

/** A node that died before it had deleted a dropped body. Its first searches for free lists will fail. */
function restarted(failures: number): BodyBench {
  const before = new BodyBench();
  before.syncMode = 'always';
  before.many('dropped', 100);
  before.write('dropped', null);
  const bench = new BodyBench(undefined, before.diskAfterPowerLoss());
  const { iterate } = bench.engine;
  let left = failures;
  bench.engine.iterate = (range) => {
    const walk = iterate(range);
    if (!range.from.equals(pendingDeletionRange().from) || left-- <= 0) return walk;
    const next: typeof walk.next = (most, done) =>
      walk.next(most, () => done(new Error('IO error'), [], false));
    return { next, seek: (key) => walk.seek(key), close: (done) => walk.close(done) };
  };
  return bench;
}

it('deletes the rows that an earlier run has dropped, though the first searches for them fail', () => {
  const bench = restarted(2);
  bench.store.bodies.reclaimer.scan();
  expect(bench.rows()).not.toEqual([]);
  bench.reclaim();
  bench.reclaim();
  expect(bench.rows()).toEqual([]);
});

it('does not take a body that is being staged for a dropped one when it searches again', () => {
  const bench = restarted(1);
  const staged = new IncomingLargeValueWriter(bench.store, bench.pinLoaded('staged'), bench.type);
  const all = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`member ${i}`, '']));
  const elements = [...elementsOf(bench.changed(null, all))!.tree];
  const earlier = bench.rows().length;
  staged.add(elements, (error) => expect(error).toBeNull());
  bench.settle();
  const own = bench.rows().length - earlier;
  bench.reclaim();
  bench.reclaim();
  expect(bench.rows()).toHaveLength(own);
  expect([...staged.elements]).toHaveLength(200);
});

it.each([10, 400, 1500])('keeps up with commits that each free the pages of %i keys', (keys) => {
  const list = encodePendingRowDeletion([1, 2, 3]);
  const getMany: StorageEngine['getMany'] = (names, done) =>
    done(
      null,
      names.map(() => list),
    );
  const waiting: CompletionCallback[] = [];
  let deleted = 0;
  const reclaimer = new PageReclaimer({ getMany } as StorageEngine, {
    putRow: () => deleted++,
    whenSettled: (run) => waiting.push(run),
  });
  const key = freedPagesDeletionKey(largeValueRowPrefix({ slot: 0, db: 0, hash: 0 }, 1), 1);
  for (let commit = 0; commit < 2 * PAGE_RECLAIM_GRACE_PERIOD.ticks; commit++) {
    for (let i = 0; i < keys; i++) reclaimer.add(key, 1);
    reclaimer.tick();
    for (const run of waiting.splice(0)) run(null);
  }
  expect(reclaimer.size).toBeLessThan((PAGE_RECLAIM_GRACE_PERIOD.ticks + 4) * keys);
  expect(deleted).toBeGreaterThan(4 * (PAGE_RECLAIM_GRACE_PERIOD.ticks - 6) * keys);
});

it('keeps no memory of the buffers in which it was given the keys of waiting free lists', async () => {
  setFlagsFromString('--expose-gc');
  const reclaimer = new PageReclaimer({} as StorageEngine, { putRow: () => {}, whenSettled: () => {} });
  const prefix = largeValueRowPrefix({ slot: 0, db: 0, hash: 0 }, 1);
  const slabs = Array.from({ length: 100 }, (_, journal) => {
    const key = freedPagesDeletionKey(prefix, journal);
    reclaimer.add(key, 1);
    // Other work uses up the rest of the slab.
    for (let used = 0; used < Buffer.poolSize; used += 1024) Buffer.allocUnsafe(1024);
    return new WeakRef(key.buffer);
  });
  await new Promise(setImmediate);
  runInNewContext('gc')();
  expect(slabs.filter((slab) => slab.deref() !== undefined).length).toBeLessThan(10);
  expect(reclaimer.size).toBe(100);
});

import { afterAll, expect, it } from 'vitest';
import { BodyBench, elementsOf } from './bodies.test-support.js';
import { droppedRange } from './key-layout.js';
import { StagedBody } from './staged-body.js';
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
    if (!range.from.equals(droppedRange().from) || left-- <= 0) return walk;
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
  const staged = new StagedBody(bench.store, bench.pinLoaded('staged'), bench.type);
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

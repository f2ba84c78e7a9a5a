import { describe, expect, it } from 'vitest';
import { BodyBench, elementsOf, MEMBERS } from './bodies.test-support.js';

/** A collection of `from` goes to `to`. Nothing is written until the bench settles. */
function moving(order: 'source first' | 'target first') {
  const bench = new BodyBench();
  const record = bench.many('from');
  const [from, to] = ['from', 'to'].map((key) => bench.pinLoaded(key));
  const moved = bench.changed(record, {});
  const puts = [() => bench.store.put(from, null), () => bench.store.put(to, moved)];
  for (const put of order === 'source first' ? puts : puts.reverse()) put();
  for (const entry of [from, to]) bench.store.unpin(entry);
  return { bench, moved };
}

function membersOnDisk(bench: BodyBench, key: string): number {
  bench.reclaim();
  return [...(elementsOf(bench.stored(key)) ?? [])].length;
}

describe.each(['source first', 'target first'] as const)('a body that changes its key, %s', (order) => {
  it('keeps its pages, and gives them up with its new key', () => {
    const { bench } = moving(order);
    const { pagesWritten } = bench.pages;
    bench.settle();
    expect(bench.pages.pagesWritten).toBe(pagesWritten);
    expect([membersOnDisk(bench, 'from'), membersOnDisk(bench, 'to')]).toEqual([0, MEMBERS]);
    bench.write('to', bench.changed(bench.stored('to')!, { more: '' }));
    expect(membersOnDisk(bench, 'to')).toBe(MEMBERS + 1);
    bench.write('to', null);
    bench.reclaim();
    expect(bench.rows()).toEqual([]);
  });

  it('stays with its old key if the batch fails, even though the new key has built on it', () => {
    const { bench, moved } = moving(order);
    bench.writeFailure = new Error('no space left');
    bench.endTurn();
    bench.putAt(0, 'to', bench.changed(moved, { more: '' }));
    bench.writeFailure = null;
    bench.settle();
    expect([membersOnDisk(bench, 'from'), membersOnDisk(bench, 'to')]).toEqual([MEMBERS, MEMBERS + 1]);
    bench.write('from', null);
    expect(membersOnDisk(bench, 'to')).toBe(MEMBERS + 1);
  });
});

it('a body that its key still uses is copied', () => {
  const bench = new BodyBench();
  const record = bench.many('from');
  bench.pinLoaded('to');
  bench.putAt(0, 'to', bench.changed(record, { one: '' }));
  bench.putAt(0, 'from', bench.changed(record, { other: '', another: '' }));
  bench.settle();
  expect([membersOnDisk(bench, 'from'), membersOnDisk(bench, 'to')]).toEqual([MEMBERS + 2, MEMBERS + 1]);
  bench.write('from', null);
  expect(membersOnDisk(bench, 'to')).toBe(MEMBERS + 1);
});

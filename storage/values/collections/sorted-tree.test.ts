import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SortedTree } from './sorted-tree.js';

interface Item {
  readonly key: number;
  readonly value: number;
}

const compare = (a: { readonly key: number }, b: { readonly key: number }) => a.key - b.key;
const isSame = (a: Item, b: Item) => a.value === b.value;
const EMPTY = SortedTree.of<{ readonly key: number }, Item>([], {
  compare,
  weigh: ({ value }) => (value % 7) * 50,
});

const sum = (items: readonly Item[]) => items.reduce((all, { value }) => all + value, 0);
const SUM = {
  ofItems: sum,
  join: (parts: readonly number[]) => parts.reduce((all, one) => all + one, 0),
  exchanged: (all: number, gone: number, come: number) => (come % 3 === 0 ? undefined : all - gone + come),
};

/** Positive: added; negative: removed. At the ends and anywhere, as queues and sets do it. */
const steps = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constantFrom('first', 'last', 'popFirst', 'popLast'), times: fc.nat(80) }),
    fc.record({
      kind: fc.constantFrom('add', 'addAll', 'remove', 'removeAll'),
      times: fc.nat(80),
      key: fc.integer({ min: -300, max: 300 }),
    }),
  ),
  { maxLength: 40 },
);

function played(
  start: SortedTree<{ readonly key: number }, Item>,
  twin: Map<number, number>,
  all: readonly { readonly kind: string; readonly times: number; readonly key?: number }[],
): SortedTree<{ readonly key: number }, Item> {
  let tree = start;
  let value = 0;
  const put = (key: number) => {
    tree = tree.with({ key, value: ++value });
    twin.set(key, value);
  };
  const drop = (key: number | undefined) => {
    if (key === undefined) return;
    tree = tree.without({ key });
    twin.delete(key);
  };
  const putAll = (from: number, times: number) => {
    const items = Array.from({ length: times }, (_, i) => ({ key: from + i * 3, value: ++value }));
    tree = tree.withAll(items);
    for (const item of items) twin.set(item.key, item.value);
  };
  for (const { kind, times, key = 0 } of all) {
    tree.measure(SUM);
    if (kind === 'addAll') putAll(key, times);
    else if (kind === 'removeAll') {
      const keys = Array.from({ length: 3 * times }, (_, i) => ({ key: key + i + (i >> 3) }));
      tree = tree.withoutAll(keys);
      for (const one of keys) twin.delete(one.key);
    } else
      for (let i = 0; i < times; i++) {
        if (kind === 'first') put((tree.at(0)?.key ?? 0) - 1);
        else if (kind === 'last') put((tree.at(tree.size - 1)?.key ?? 0) + 1);
        else if (kind === 'popFirst') drop(tree.at(0)?.key);
        else if (kind === 'popLast') drop(tree.at(tree.size - 1)?.key);
        else if (kind === 'add') put(key + i * 7);
        else drop(key + i * 3);
      }
  }
  return tree;
}

it('a tree behaves like a sorted map, and reports its exact differences from a later version', async () => {
  await fc.assert(
    fc.property(steps, steps, (first, second) => {
      const twin = new Map<number, number>();
      const before = played(EMPTY, twin, first);
      const old = new Map(twin);
      const tree = played(before, twin, second);
      const sorted = [...twin].map(([key, value]) => ({ key, value })).sort(compare);
      expect([...tree]).toEqual(sorted);
      expect(tree.size).toBe(sorted.length);
      expect(tree.slice(5, 50)).toEqual(sorted.slice(5, 50));
      for (let i = 0; i < sorted.length; i += 11) {
        expect(tree.at(i)).toEqual(sorted[i]);
        expect(tree.get(sorted[i])).toEqual(sorted[i]);
        expect(tree.countBefore(sorted[i])).toBe(i);
      }
      expect(tree.get({ key: 0.5 })).toBeUndefined();
      expect(tree.measure(SUM)).toBe(sum(sorted));
      // What was there before is as it was.
      expect([...before].map(({ key, value }) => [key, value])).toEqual([...old].sort(([a], [b]) => a - b));
      const found = new Map(old);
      before.compareWith(tree, isSame, (gone, come) => {
        expect(gone !== undefined && come !== undefined && isSame(gone, come)).toBe(false);
        if (come === undefined) found.delete(gone!.key);
        else found.set(come.key, come.value);
      });
      expect(new Map([...found].sort(([a], [b]) => a - b))).toEqual(
        new Map(sorted.map(({ key, value }) => [key, value])),
      );
    }),
    { numRuns: 200, seed: 1 },
  );
});

it('one change among a hundred thousand items looks at few of them', () => {
  const items = Array.from({ length: 100_000 }, (_, key) => ({ key, value: 0 }));
  let compared = 0;
  const tree = SortedTree.of<{ readonly key: number }, Item>(items, {
    compare: (a, b) => {
      compared++;
      return a.key - b.key;
    },
    weigh: () => 1,
  });
  const later = tree.without({ key: 70_000 }).with({ key: 12.5, value: 1 });
  const found: (number | undefined)[][] = [];
  tree.compareWith(later, isSame, (before, after) => found.push([before?.key, after?.key]));
  expect(found).toEqual([
    [undefined, 12.5],
    [70_000, undefined],
  ]);
  expect(compared).toBeLessThan(200);
});

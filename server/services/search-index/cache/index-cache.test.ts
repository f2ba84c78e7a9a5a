import { expect, it } from 'vitest';
import { IndexBench } from '../index-bench.test-support.js';

const DOCUMENTS = 2000;

function write(bench: IndexBench, i: number, expireAt = 0): void {
  const fields = { t: `t${i % 2}`, u: `u${i % 3}`, n: `${i}`, a: `word${i % 5} own${i}x${bench.hlc}` };
  bench.write(`doc:${i}`, bench.hash(fields, expireAt));
}

function filled(): IndexBench {
  const bench = new IndexBench();
  bench.define('SCHEMA t TAG u TAG n NUMERIC a TEXT');
  for (let i = 0; i < DOCUMENTS; i++) write(bench, i, i === 0 ? bench.now + 1e6 : 0);
  bench.rest();
  return bench;
}

function costOf<T>(bench: IndexBench, ask: () => T) {
  const [rows, records] = [bench.rowsRead, bench.store.counters.lookups];
  return { result: ask(), rows: bench.rowsRead - rows, records: bench.store.counters.lookups - records };
}

function secondCostOf<T>(bench: IndexBench, ask: () => T) {
  ask();
  for (let i = 0; i < 100; i++) bench.step();
  return costOf(bench, ask);
}

const shared = filled();

it.each([
  ['*', 'SORTBY n DESC', DOCUMENTS, 10],
  ['*', 'LIMIT 0 0', DOCUMENTS, 0],
  ['@t:{t1}', 'LIMIT 500 10', 1000, 10],
  ['-@t:{t1}', 'NOCONTENT', 1000, 0],
  ['word1', 'WITHSCORES', 400, 10],
  ['@t:{t0} @u:{u0} @n:[1 1200]', 'SORTBY a', 200, 10],
  ['%nothing%', 'LIMIT 0 10', 0, 0],
  ['*wn1999x*', 'LIMIT 0 10', 1, 1],
])('%s %s loads only the documents that it returns', (query, options, total, returned) => {
  const { result, rows, records } = secondCostOf(shared, () => shared.search(query, ...options.split(' ')));
  expect([result.total, records]).toEqual([total, returned]);
  expect(rows).toBeLessThan(500);
});

it.each([
  ['COUNT 0', 1000],
  ['MAX 1 @n', DOCUMENTS - 2],
])('a grouping with %s loads no document', (reducer, value) => {
  const words = `* GROUPBY 1 @t REDUCE ${reducer} AS x LIMIT 0 1`.split(' ');
  expect(secondCostOf(shared, () => shared.aggregate(words))).toEqual({
    result: [2, ['t', 't0', 'x', value]],
    rows: 0,
    records: 0,
  });
});

it('narrow searches cache nothing, and a dropped index frees its cache', () => {
  const bench = filled();
  secondCostOf(bench, () => bench.search('@t:{t1} @n:[1 20]'));
  expect(bench.indexes.cache.bytes).toBe(0);
  bench.search('-@t:{t1}');
  expect(bench.indexes.cache.bytes).toBeGreaterThan(0);
  bench.define();
  expect(bench.indexes.cache.bytes).toBe(0);
});

it('a written document is loaded once, an expired one never, and old values do not pile up', () => {
  const bench = filled();
  const count = () => costOf(bench, () => bench.search('-word1', 'LIMIT', '0', '0').total);
  count();
  const { bytes } = bench.indexes.cache;
  for (let round = 0; round < 8; round++) {
    for (let i = 0; i < 500; i++) write(bench, i, bench.now + 1);
    expect([count(), count()]).toMatchObject([
      { result: 1600, records: 500 },
      { result: 1600, records: 0 },
    ]);
  }
  expect(bench.indexes.cache.bytes).toBeLessThan(2 * bytes);
  bench.now += 2;
  expect(count()).toMatchObject({ result: 1200, records: 0 });
});

it('words that do not fit leave the tags cached, and are tried only once', () => {
  const bench = filled();
  bench.searchCacheBytes = 150_000;
  const count = (query: string) => secondCostOf(bench, () => bench.search(query, 'LIMIT', '0', '0').total);
  count('@t:{t1}');
  expect(count('word1')).toMatchObject({ result: 400, records: 400 });
  expect(count('@t:{t1}')).toMatchObject({ result: 1000, records: 0 });
  expect(bench.indexes.cache.bytes).toBeLessThanOrEqual(bench.searchCacheBytes);
  expect(bench.warnings).toEqual([expect.stringContaining('does not fit into its cache')]);
});

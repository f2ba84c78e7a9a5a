import { expect, it } from 'vitest';
import { AT_LEADER, coversCosts, GrowthSummary } from './summary.js';

it('compares each system with its own three nodes, and both kinds of clients with those at the leader', () => {
  const summary = new GrowthSummary();
  for (const [system, nodes, clients, busiest] of [
    ['Shards', 3, AT_LEADER, 100],
    ['Shards', 6, 'routing', 50],
    ['Shards', 6, 'plain', 200],
    ['Redis', 3, 'routing', 30],
    ['Redis', 6, 'routing', 10],
  ] as const)
    summary.add({ system, nodes, clients, load: 'SET', busiest, all: nodes * busiest, work: [] });
  const [multiples, costs] = summary.tables().split('\n\n');
  expect(multiples.split('\n').slice(2)).toEqual([
    '| Shards, routing clients | 2.00 |',
    '| Shards, plain clients | 0.50 |',
    '| Redis, routing clients | 3.00 |',
  ]);
  expect(costs).toContain('| plain `SET`: µs of all nodes | 300 | 1,200 |');
});

it('the table of costs needs SET and GET from both kinds of clients', () => {
  expect(coversCosts(['routing', 'plain'], ['SET', 'GET'])).toBe(true);
  expect(coversCosts(['routing'], ['SET', 'GET'])).toBe(false);
  expect(coversCosts(['routing', 'plain'], ['SET', 'EVAL'])).toBe(false);
});

import { describe, expect, it, vi } from 'vitest';
import { cluster, send } from '../scenarios/modes.test-support.js';
import type { Command } from './client-link.js';

/** Removes all cache entries that have a tag, as the caches of web shops do. */
const CLEAN = `local removed = 0
  for _, id in ipairs(redis.call('SUNION', KEYS[1])) do
    removed = removed + redis.call('UNLINK', '{c}entry:' .. id)
    redis.call('SREM', '{c}ids', id)
    if removed == tonumber(ARGV[1]) then return redis.call('INCR', KEYS[1]) end
  end
  redis.call('UNLINK', KEYS[1])
  return removed`;
const IDS = Array.from({ length: 400 }, (_, i) => `PAGE_${i}`);

describe.each([
  ['a node alone', 1, {}],
  ['an unsharded cluster', 3, { sharding: 'auto' }],
  ['a cluster with shards', 3, { sharding: 'consensus' }],
] as const)('a tag clean beyond the cache of %s', (_, nodes, settings) => {
  /** The script's own keys fill the cache several times. */
  function scene(bytesOf = (_i: number): number => 500) {
    const world = cluster(1, nodes, { cacheBytes: 50_000, ...settings });
    const [node] = world.replicasOf('{c}');
    const ask = (...commands: Command[]) => send(world, node, ...commands);
    const entries = IDS.map((id, i): Command => ['HSET', `{c}entry:${id}`, 'd', 'x'.repeat(bytesOf(i))]);
    ask(['SADD', '{c}tag', ...IDS], ['SADD', '{c}ids', 'other', ...IDS], ...entries);
    world.runFor(15_000);
    const { store } = node.instance!.assembly;
    const pinned = (): number => store.count(({ key, pins }) => pins > 0 && key.startsWith('{c}entry:'));
    return { world, ask, store, pinned, reads: vi.spyOn(store.engine, 'getManyNow') };
  }

  it('reads its keys in few trips to the disk, each key once', () => {
    const { world, ask, reads, pinned } = scene();
    expect(ask(['EVAL', CLEAN, '1', '{c}tag', '-1'])).toEqual([IDS.length]);
    const keys = reads.mock.calls.flatMap(([all]) => all).filter((key) => key.includes('{c}entry:'));
    expect(keys.length).toBeGreaterThan(IDS.length / 2);
    expect(keys.length).toBeLessThanOrEqual(IDS.length);
    expect(reads.mock.calls.length).toBeLessThan(IDS.length / 10);
    expect(ask(['DBSIZE'], ['SMEMBERS', '{c}ids'])).toEqual([1, ['other']]);
    world.runFor(15_000);
    expect([pinned(), world.checker.violations]).toEqual([0, []]);
  });

  it('removes large entries too, and lets go of the guessed keys if it stops early', () => {
    const { world, ask, pinned } = scene((i) => (i % 10 === 0 ? 21_000 : 500));
    expect(String(ask(['EVAL', CLEAN, '1', '{c}tag', '200']))).toMatch(/WRONGTYPE/);
    expect(ask(['DBSIZE'], ['SCARD', '{c}ids'])).toEqual([202, 201]);
    world.runFor(15_000);
    expect([pinned(), world.checker.violations]).toEqual([0, []]);
  });
});

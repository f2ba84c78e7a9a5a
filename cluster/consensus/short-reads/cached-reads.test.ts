import { beforeEach, expect, it } from 'vitest';
import { type Level, QUORUM, SERIAL } from '../../ring/index.js';
import { SELF } from '../../rpc/index.js';
import { CachedReads } from './cached-reads.js';

/** This node leads shards 0 and 1, and has these of their leases. */
let held: boolean[];
let checks: number;
let cached: CachedReads;

beforeEach(() => {
  [held, checks] = [[true, false], 0];
  const topology = {
    shardOf: (slot: number) => slot,
    needed: () => 2,
    isReplica: [1, 1],
    firstLive: [SELF, SELF],
    ring: { phase: 'stable' },
  };
  const store = { pinForRead: () => ({ record: null }), unpin: () => {}, prefetch: () => {} };
  const leaseAt = (shard: number, level: Level) =>
    level === SERIAL ? undefined : { isHeld: () => ++checks > 0 && held[shard] };
  const context = { store, topology: () => topology };
  cached = new CachedReads(
    context as never,
    { leaseAt, isFinal: () => true } as never,
    {} as never,
    () => QUORUM,
    {} as never,
  );
});

function isServed(shard = 0, level: Level = QUORUM): boolean {
  cached.begin(level, 0, 0);
  return cached.find(0, shard, 'key') !== undefined;
}

it('the reads of a burst share the check of a lease, and a later read does not', () => {
  cached.together([], () => expect([isServed(), isServed(), checks]).toEqual([true, true, 1]));
  held[0] = false;
  expect(isServed()).toBe(false);
});

it('a burst does not rely on a check from before it', () => {
  expect(isServed()).toBe(true);
  held[0] = false;
  cached.together([], () => expect(isServed()).toBe(false));
});

it('in a burst, another shard or level has a check of its own', () => {
  cached.together([], () =>
    expect([isServed(), isServed(1), isServed(), isServed(0, SERIAL)]).toEqual([true, false, true, false]),
  );
});

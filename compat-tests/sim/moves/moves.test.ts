import { describe, expect, it } from 'vitest';
import { andIfLong } from '../../harness/long.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { clearingBesideWrite, promptClearing, walksOverDroppedRows } from './early-clearing.js';
import { copyBesideClients, copyBesideSlowerDisks, heldUpCachedReads, MB, PacedCopy } from './paced-copy.js';
import {
  refillOfIndexedKeys,
  stalledWideCopy,
  TROUBLES,
  troubledJoin,
  writesOverUnloggedRows,
} from './raw-rows.js';

describe.each(andIfLong([1], [2, 3, 4, 5]))('raw rows, seed %i', (seed) => {
  it.each(TROUBLES)('a join keeps values, summaries and indexes right, in spite of %s', (trouble) => {
    expect(troubledJoin(seed, trouble)).toEqual([]);
  });

  it('a write finds a row that is not logged yet', () => {
    expect(writesOverUnloggedRows(seed)).toEqual([]);
  });

  it('a refilled node has all rows of its search index', () => {
    expect(refillOfIndexedKeys(seed)).toEqual([]);
  });
});

it('a copy of many slots at once waits for a disk that stalls', () => {
  expect(stalledWideCopy(1)).toEqual([]);
});

describe('the old owners of shards', () => {
  it('drop them as soon as all members know the ring, if they are idle', () => {
    expect(promptClearing(1)).toEqual([]);
  });

  it('wait for a plain write that began before', () => {
    expect(clearingBesideWrite(1)).toEqual([]);
  });

  it('hide no key from a walk that began before', () => {
    expect(walksOverDroppedRows(1)).toEqual([]);
  });
});

describe('the throttle of a copy', () => {
  it('sees clients that only read cached keys', () => {
    expect(heldUpCachedReads(1)).toEqual([]);
  });

  it.each([4, 100])(
    "follows the latency of another node's clients, who can spare %i MB a second",
    (spare) => {
      expect(copyBesideClients(1, spare)).toEqual([]);
    },
  );

  it('recovers if the clients have become slower for another reason', () => {
    expect(copyBesideSlowerDisks(1)).toEqual([]);
  });

  it.each([1, 100])(
    'keeps the value that an operator has set, if clients can spare %i MB a second',
    (spare) => {
      const scene = new PacedCopy(1, { hasDefaultThrottles: false, repairThrottle: 7 * MB });
      scene.spareRate = spare * MB;
      expect(scene.rateAfter(3)).toBeCloseTo(7, 0);
    },
  );

  it('slows hints down too', () => {
    const scene = new PacedCopy(1);
    [scene.throttle, scene.spareRate] = ['hints', 3 * MB];
    expect(scene.expectBetween(scene.rateAfter(20), 2, 5.5)).toEqual([]);
  });

  it('counts the hints that a returning node gets', () => {
    const scene = new ThreeNodes(1, { hasDefaultThrottles: true });
    scene.third.crash();
    scene.world.runFor(NOTICED_MS);
    for (let i = 0; i < 20; i++) scene.ask(scene.first, `SET k${i} ${'v'.repeat(1000)}`);
    scene.third.start();
    scene.world.runFor(2 * NOTICED_MS);
    const { pace, handoff } = scene.first.instance!.assembly;
    expect(handoff.counters.sentBytes).toBeGreaterThan(10_000);
    expect(pace.hints.takenBytes).toBe(handoff.counters.sentBytes);
  });
});

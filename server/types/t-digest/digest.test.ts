import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seeded } from '../../../compat-tests/harness/seeded.js';
import { applyRangeWrites } from '../../../storage/values/index.js';
import { Damage, type RdbModuleField, runStepsToEnd } from '../../values/data-types/index.js';
import { partsOf, payloadOfParts } from '../codec.test-support.js';
import {
  emptyTDigest,
  encodeTDigest,
  MAX_T_DIGEST_COMPRESSION,
  mergeIntoTDigest,
  TDigest,
  tDigestCapacity,
} from './digest.js';
import { TDigestEstimator } from './estimates.js';
import { tDigestType } from './index.js';

function added(payload: string, values: readonly number[]): string {
  const change = runStepsToEnd(new TDigest(payload).adding(values));
  return typeof change === 'string'
    ? change
    : applyRangeWrites(payload, change, payload.length + 8 * values.length);
}

const digestOf = (compression: number, values: readonly number[]): string =>
  added(encodeTDigest(emptyTDigest(compression)), values);

function estimatesOf(payload: string): TDigestEstimator {
  const { centroids, min, max } = new TDigest(payload).merged();
  return new TDigestEstimator(centroids, min, max);
}

function randomValues(count: number): number[] {
  const { below } = seeded(count);
  return Array.from({ length: count }, () => below(1_000_000) / 1_000_000);
}

it('the value does not depend on how its adds were split into commands', async () => {
  const batches = fc.array(fc.array(fc.integer(), { minLength: 1, maxLength: 60, size: 'max' }));
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 8 }), batches, (compression, all) => {
      const payload = all.reduce(added, encodeTDigest(emptyTDigest(compression)));
      expect(payload).toBe(digestOf(compression, all.flat()));
      const { header, buffered, observations } = new TDigest(payload);
      expect(observations).toBe(all.flat().length);
      expect(header.merged + buffered).toBeLessThan(tDigestCapacity(compression));
    }),
  );
});

it('an add reads the header and writes its value, whatever the size', () => {
  const payload = digestOf(10_000, randomValues(100_000));
  const ends: number[] = [];
  const slice = (start: number, end: number): string => payload.slice(start, ends[ends.push(end) - 1]);
  const change = runStepsToEnd(new TDigest({ length: payload.length, slice }).adding([0.5]));
  expect([ends, change]).toEqual([[48], [[payload.length, '\0\0\0\0\0\0\xe0?']]]);
});

it('estimates are exact until the buffer is full for the first time, also after a dump', () => {
  const values = randomValues(512);
  const payload = digestOf(100, values);
  for (const estimates of [payload, payloadOfParts(tDigestType, partsOf(tDigestType, payload))].map(
    estimatesOf,
  ))
    expect(values.map((_, rank) => estimates.quantile(rank / 512))).toEqual(values.toSorted((a, b) => a - b));
});

it('estimates are near the truth, most of all at the ends, also after a merge', () => {
  const values = randomValues(50_000);
  const halves = [values.slice(0, 20_000), values.slice(20_000)].map(
    (half) => new TDigest(digestOf(100, half)),
  );
  const merged = halves.reduce(
    (sum, half) => runStepsToEnd(mergeIntoTDigest(sum, half.merged().centroids)),
    emptyTDigest(100),
  );
  const sorted = values.toSorted((a, b) => a - b);
  for (const estimates of [digestOf(100, values), encodeTDigest(merged)].map(estimatesOf))
    for (const fraction of [0.001, 0.01, 0.25, 0.5, 0.9, 0.999]) {
      const [truth, error] = [sorted[fraction * sorted.length], Math.min(fraction, 1 - fraction) / 10];
      expect(Math.abs(estimates.quantile(fraction) - truth)).toBeLessThan(error);
      expect(Math.abs(estimates.weightBelow(truth) / estimates.total - fraction)).toBeLessThan(error);
    }
});

it('any finite values give a dump that loads, and quantiles between the extremes', async () => {
  const value = fc.oneof(
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.constantFrom(Number.MAX_VALUE, -Number.MAX_VALUE, 1),
  );
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 20 }),
      fc.array(value, { minLength: 1, maxLength: 200, size: 'max' }),
      (compression, values) => {
        const estimates = estimatesOf(
          payloadOfParts(tDigestType, partsOf(tDigestType, digestOf(compression, values))),
        );
        const quantiles = [0, 0.1, 0.5, 0.9, 1].map((fraction) => estimates.quantile(fraction));
        const line = [Math.min(...values), ...quantiles, Math.max(...values)];
        expect(
          line.every((one, i) => i === 0 || one >= line[i - 1]),
          String(line),
        ).toBe(true);
      },
    ),
  );
});

it('a compression beyond the limit, and a weight beyond 63 bits, are refused', () => {
  expect(() => emptyTDigest(MAX_T_DIGEST_COMPRESSION + 1)).toThrow(/at most/);
  let digest = new TDigest(digestOf(100, [1])).merged();
  const double = (times: number): void => {
    for (let i = 0; i < times; i++) digest = runStepsToEnd(mergeIntoTDigest(digest, digest.centroids));
  };
  double(62);
  expect(() => double(2)).toThrow('ERR T-Digest: overflow detected');
});

it('a long buffer is read, sorted and merged in three steps, and a short one in one', () => {
  const pausesWith = (count: number) => {
    const values = Array.from({ length: count }, (_, i) => i);
    return [...new TDigest(digestOf(10_000, values)).merging()].length;
  };
  expect([pausesWith(100), pausesWith(5000)]).toEqual([0, 2]);
});

describe('a dump', () => {
  const parts = (): RdbModuleField[] => partsOf(tDigestType, digestOf(100, [2, 1]));

  it('of an empty digest loads', () => {
    expect(payloadOfParts(tDigestType, partsOf(tDigestType, digestOf(50, [])))).toBe(digestOf(50, []));
  });

  it('never has more centroids than Redis has places', () => {
    let payload = digestOf(1, []);
    for (let value = 0; value < 40; value++) {
      payload = payloadOfParts(tDigestType, partsOf(tDigestType, added(payload, [value])));
      expect(new TDigest(payload).header.merged).toBeLessThan(tDigestCapacity(1));
    }
  });

  it('of a Redis that has loaded a lone value loses the centroid without weight', () => {
    const payload = payloadOfParts(tDigestType, [100, 5, 7, 610n, 2n, 0n, 1n, 2, 0, 0, 7, 0, 1]);
    expect([new TDigest(payload).observations, estimatesOf(payload).quantile(0.5)]).toEqual([1, 7]);
  });

  it.each<[string, number, RdbModuleField]>([
    ['no compression', 0, Number.NaN],
    ['a minimum above the maximum', 1, 3],
    ['another capacity', 3, 611n],
    ['more centroids than places', 4, 2n ** 40n],
    ['a buffer', 5, 1n],
    ['another total', 7, 9],
    ['falling means', 9, 3],
    ['an infinite mean', 10, Number.POSITIVE_INFINITY],
    ['a negative weight', 11, -1],
  ])('with %s is damaged', (_, at, part) => {
    expect(() => payloadOfParts(tDigestType, parts().with(at, part))).toThrow(Damage);
  });
});

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { STRING } from '../version-type.js';
import { LargeElements } from './large-elements.js';

const name = fc.nat(300).map(String);
const version = fc.record({
  writer: fc.nat(2),
  hlc: fc.integer({ min: 1, max: 2 ** 50 }),
  type: fc.constant(STRING),
  expireAt: fc.oneof({ arbitrary: fc.constant(0), weight: 60 }, { arbitrary: fc.nat(99), weight: 1 }),
  payload: fc.string({ maxLength: 200 }),
});
const step = fc.record({
  written: fc.array(fc.tuple(name, version), { maxLength: 12 }),
  removed: fc.array(name, { maxLength: 8 }),
  isCommitted: fc.boolean(),
});

it('the summary that each change updates equals the one computed from all elements', async () => {
  const property = fc.property(fc.array(step, { size: 'large' }), fc.boolean(), (steps, areByName) => {
    let elements = LargeElements.of([], areByName);
    for (const { written, removed, isCommitted } of steps) {
      elements = elements.withAll(new Map(written));
      for (const one of removed) elements = elements.without(one);
      const { writers, newest, ...sum } = LargeElements.of(elements, areByName).sum;
      expect([elements.bytes, elements.firstExpiry]).toEqual([sum.bytes, sum.firstExpiry]);
      if (!isCommitted) continue;
      expect(elements.sum).toMatchObject(sum);
      expect(elements.sum.newest).toBeGreaterThanOrEqual(newest);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

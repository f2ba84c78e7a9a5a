// An aggregate that a double can hold is right, also if the totals on the way to it overflow.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SeriesBench } from './bench.test-support.js';

/** Multiplying by a power of two changes no digit, so a series of small values gives the right answers. */
const FACTOR = 2 ** 1014;
const AGGREGATORS = ['sum', 'avg', 'twa', 'std.p', 'std.s'];

function valuesIn(reply: string): number[] {
  return [...reply.matchAll(/^\+(.*)\r$/gm)].map(([, text]) => Number(text.replace('inf', 'Infinity')));
}

function answers(values: readonly number[], aggregator: string, apartMs: number): number[] {
  const bench = new SeriesBench();
  const bucket = ['AGGREGATION', aggregator, 4 * apartMs - 1];
  for (const key of ['raw', 'ruled']) bench.run(['TS.CREATE', key]);
  bench.run(['TS.CREATERULE', 'raw', 'ruled', ...bucket]);
  for (const [i, value] of values.entries()) bench.run(['TS.ADD', 'raw', i * apartMs, value]);
  return [
    ['TS.RANGE', 'raw', '-', '+', ...bucket],
    ['TS.REVRANGE', 'raw', '-', '+', ...bucket],
    ['TS.RANGE', 'raw', '-', '+', 'AGGREGATION', aggregator, Math.ceil(apartMs / 3), 'EMPTY'],
    ['TS.RANGE', 'ruled', '-', '+', 'LATEST'],
  ].flatMap((words) => valuesIn(bench.run(words)));
}

it.each(AGGREGATORS)(
  '%s of huge values is that of small ones, in queries and in rules',
  async (aggregator) => {
    const values = fc.array(fc.integer({ min: -1023, max: 1023 }), { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(values, fc.constantFrom(1, 1000, 2 ** 40), (small, apartMs) => {
        const due = answers(small, aggregator, apartMs).map((value) => value * FACTOR);
        const huge = small.map((value) => value * FACTOR);
        expect(due.length).toBeGreaterThan(3);
        expect(answers(huge, aggregator, apartMs)).toEqual(due);
      }),
    );
  },
);

it('a variance is finite if only the sum of its squares overflows', () => {
  const values = [0, 2 ** 512, 0, 2 ** 512];
  expect(answers(values, 'var.p', 1000).slice(0, 2)).toEqual([2 ** 1022, 2 ** 1022]);
});

it.each(['avg', 'twa'])('%s of the largest double is that double', (aggregator) => {
  const [mean] = answers(Array(3).fill(Number.MAX_VALUE), aggregator, 7);
  expect(mean).toBe(Number.MAX_VALUE);
});

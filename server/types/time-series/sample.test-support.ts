import type { TypeSample } from '../sample.test-support.js';

/** Noisy values, which take about seven bytes each. */
function noisy(first: number, count: number): string {
  const samples = Array.from({ length: count }, (_, i) => `K ${(first + i) * 1000} ${Math.sin(first + i)}`);
  return `TS.MADD ${samples.join(' ')}`;
}

export const sample: TypeSample = {
  small: [
    'TS.CREATE K RETENTION 9000000000000 DUPLICATE_POLICY MAX LABELS room hall',
    'TS.MADD K 1000 20.5 K 2000 nan K 3000 21',
  ],
  large: [
    'TS.CREATE K LABELS room cellar',
    ...Array.from({ length: 8 }, (_, i) => noisy(i * 20_000, 20_000)),
  ],
  change: ['TS.ADD K 900000000 22.5 ON_DUPLICATE SUM'],
  reads: [
    'TS.GET K',
    'TS.REVRANGE K - + COUNT 40',
    'TS.RANGE K - + AGGREGATION countall,min,max,first 10000000',
  ],
};

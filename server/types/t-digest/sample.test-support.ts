import type { TypeSample } from '../sample.test-support.js';

const values = (count: number): string =>
  Array.from({ length: count }, (_, i) => (i * 7919) % 10_007).join(' ');

/** A dump merges the buffer. That changes no later estimate while the buffer has never been full. */
export const sample: TypeSample = {
  small: ['TDIGEST.CREATE K', 'TDIGEST.ADD K 6 32.5 -1 6'],
  large: ['TDIGEST.CREATE K COMPRESSION 100000', `TDIGEST.ADD K ${values(135_000)}`],
  change: ['TDIGEST.ADD K -77'],
  reads: ['TDIGEST.MIN K', 'TDIGEST.MAX K', 'TDIGEST.QUANTILE K 0.1 0.5 0.99', 'TDIGEST.RANK K 6 20000'],
};

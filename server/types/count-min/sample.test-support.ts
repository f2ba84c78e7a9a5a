import type { TypeSample } from '../sample.test-support.js';

const increments = (count: number): string =>
  Array.from({ length: count }, (_, i) => `item${i} ${i + 1}`).join(' ');

export const sample: TypeSample = {
  small: ['CMS.INITBYDIM K 20 3', `CMS.INCRBY K ${increments(30)}`],
  large: ['CMS.INITBYDIM K 100000 4', `CMS.INCRBY K ${increments(2000)}`],
  change: ['CMS.INCRBY K newcomer 77'],
  reads: ['CMS.INFO K', 'CMS.QUERY K item0 item29 item1999 newcomer none'],
};

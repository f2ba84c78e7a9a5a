import type { TypeSample } from '../sample.test-support.js';

const items = (count: number): string => Array.from({ length: count }, (_, i) => `item${i}`).join(' ');

/** With a decay of 1 no chance is drawn. */
export const sample: TypeSample = {
  small: ['TOPK.RESERVE K 3 20 3 1', 'TOPK.INCRBY K a 9 b 40 c 2 d 5'],
  large: ['TOPK.RESERVE K 100 20000 7 1', `TOPK.ADD K ${items(2000)}`],
  change: ['TOPK.INCRBY K newcomer 77'],
  reads: [
    'TOPK.INFO K',
    'TOPK.LIST K WITHCOUNT',
    'TOPK.COUNT K a b c d item0 item1999',
    'TOPK.QUERY K c newcomer',
  ],
};

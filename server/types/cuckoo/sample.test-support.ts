import type { TypeSample } from '../sample.test-support.js';

const items = (count: number): string => Array.from({ length: count }, (_, i) => `item${i}`).join(' ');

export const sample: TypeSample = {
  small: ['CF.RESERVE K 8 EXPANSION 2', `CF.INSERT K ITEMS ${items(30)}`, 'CF.DEL K item3'],
  large: ['CF.RESERVE K 2000000 BUCKETSIZE 4', `CF.INSERT K ITEMS ${items(2000)}`, 'CF.DEL K item3'],
  change: ['CF.ADD K newcomer'],
  reads: ['CF.INFO K', 'CF.MEXISTS K item0 item3 item29 item1999', 'CF.COUNT K newcomer', 'CF.SCANDUMP K 1'],
};

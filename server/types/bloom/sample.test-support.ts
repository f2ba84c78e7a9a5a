import type { TypeSample } from '../sample.test-support.js';

export const sample: TypeSample = {
  small: ['BF.RESERVE K 0.001 2', 'BF.MADD K a b c d e'],
  large: ['BF.RESERVE K 0.001 700000', 'BF.MADD K a b c'],
  change: ['BF.ADD K new'],
  reads: ['BF.DEBUG K', 'BF.MEXISTS K a c new other'],
};

import type { TypeSample } from '../sample.test-support.js';

export const sample: TypeSample = {
  small: ['JSON.SET K $ {"n":1,"list":[1.5,"a",null]}'],
  large: [`JSON.SET K $ {"n":1,"text":"${'long'.repeat(300_000)}"}`],
  change: ['JSON.NUMINCRBY K $.n 1'],
  reads: ['JSON.GET K'],
};

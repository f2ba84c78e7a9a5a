import { describe, expect, it } from 'vitest';
import { POP_NAMES } from '../service/pop-kinds.js';
import { POP_FAULTS, type PopFault, popsInDoubt } from './pop-scenes.js';

describe.each([
  ['a replica', false],
  ['a node without the shard', true],
])('each blocking pop through %s gets its element once', (_, isOutsider) => {
  it.each(Object.keys(POP_FAULTS) as PopFault[])('if %s', (fault) => {
    expect(popsInDoubt(1, POP_NAMES, fault, isOutsider)).toEqual([]);
  });
});

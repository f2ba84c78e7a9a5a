import { expect, it } from 'vitest';
import { agrees, type Leeway } from './compare.js';
import { type Value, valueIn } from './values.js';

it.each<[Leeway, want: Value, allowed: Value, refused: Value]>([
  [{}, { set: [1, 2] }, { set: [2, 1] }, [1, 2]],
  [{ any: true }, 'a', { hex: '00' }, { simple: 'a' }],
  [{ any: true }, { error: 'a' }, { error: 'a' }, { error: 'b' }],
  [{ close: true }, [{ double: '1' }], [{ double: '1.00000001' }], [{ double: '1.000001' }]],
  [{ close: true }, '0.5', '0.5', '5E-1'],
  [{ unordered: true }, [['a', 1, 2], ['b']], [['b'], ['a', 1, 2]], [['b'], ['a', 2, 1]]],
  [{ ignore: ['a'] }, ['a', 1, 'b', 2], ['a', 9, 'b', 2], ['a', 1, 'b', 9]],
  [{ anyOrder: ['a'] }, ['a', [1, 2]], ['a', [2, 1]], ['a', [2, 2]]],
  [{ between: [[1, 3], null] }, [2, 5], [3, 5], [2, 6]],
  [{ now: true }, [1.75e12, 'a'], [Date.now() + 30_000, 'a'], [1.75e12, 'a']],
  [{ first: ['a'] }, ['a', 'b'], ['a', 'c'], ['b', 'a']],
  [{ ties: 2 }, ['a', 2, 'b', 2, 'c', 1], ['b', 2, 'a', 2, 'c', 1], ['c', 1, 'a', 2, 'b', 2]],
])('%j loosens the comparison only as far as it says', (how, want, allowed, refused) => {
  expect([agrees(want, allowed, how), agrees(want, refused, how)]).toEqual([true, false]);
});

it('a reply keeps the types of RESP', () => {
  expect(valueIn('*5\r\n%1\r\n+a\r\n,1.5\r\n*-1\r\n$-1\r\n$1\r\n\xff\r\n#t\r\n')).toEqual([
    { map: [[{ simple: 'a' }, { double: '1.5' }]] },
    { nullArray: true },
    null,
    { hex: 'ff' },
    true,
  ]);
});

import { expect, it } from 'vitest';
import { inPieces } from './joined-commands.js';

const argumentsOf = (argv: string[]) => inPieces(argv, 6000).flatMap((piece) => piece.slice(2));
const pairs = (fields: number) => Array.from({ length: 6000 }, (_, i) => [`f${i % fields}`, `v${i}`]);

it('keeps the order of a list, and of a hash with few fields', () => {
  expect(argumentsOf(['RPUSH', 'k', ...pairs(2000).flat()])).toEqual(pairs(2000).flat());
  expect(argumentsOf(['HSET', 'k', ...pairs(100).flat()])).toEqual(pairs(100).flat());
});

it('sorts many fields, and the last value of each still wins', () => {
  const sorted = argumentsOf(['HSET', 'k', ...pairs(2000).flat()]);
  const written = sorted.flatMap((field, i) => (i % 2 === 0 ? [[field, sorted[i + 1]]] : []));
  expect(written).not.toEqual(pairs(2000));
  expect(Object.fromEntries(written)).toEqual(Object.fromEntries(pairs(2000)));
});

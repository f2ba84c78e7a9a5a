import { expect, it } from 'vitest';
import { freeArgumentUpTo, PIECE_BYTES, setPieces, sliceOfArgument } from './pieced-argument.js';

it('a partly freed argument keeps its length, its first piece and the pieces that are still to come', () => {
  const argv = ['SET', 'key', ''];
  setPieces(argv, 2, [...[...'abcd'].map((letter) => letter.repeat(PIECE_BYTES)), 'e']);
  const letters = () =>
    [0, 1, 2, 3, 4].map((i) => sliceOfArgument(argv, 2, i * PIECE_BYTES, i * PIECE_BYTES + 1));
  freeArgumentUpTo(argv, 2, 2.5 * PIECE_BYTES);
  expect(letters().join('')).toBe('aacde');
  freeArgumentUpTo(argv, 2, 5 * PIECE_BYTES);
  expect([letters().join(''), argv[2].length]).toEqual(['aaaae', 4 * PIECE_BYTES + 1]);
});

/** `LONG_TESTS=yes` gives tests more seeds, sequences, rounds and load. */
export const IS_LONG = process.env['LONG_TESTS'] === 'yes';

/** Seeds or variants of one test: the `usual` ones in every run, and the `further` ones in a long one. */
export function andIfLong<T>(usual: readonly T[], further: readonly T[]): T[] {
  return IS_LONG ? [...usual, ...further] : [...usual];
}

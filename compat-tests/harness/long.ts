/** `LONG_TESTS=yes` gives tests more seeds, sequences, rounds and load. */
export const IS_LONG = process.env['LONG_TESTS'] === 'yes';

import { sourceFiles } from '../tidy/sources.js';

/** The projects of `vitest.config.ts` that `npm test` runs. */
export const QUICK: readonly string[] = ['units', 'isolated', 'seeds', 'main-job'];

/** `npm run test:all` runs these one after the other, */
export const WITH_SERVERS: readonly string[] = ['servers', 'faults'];

/** and this one while they leave a core idle. */
export const SIMULATOR = 'simulator';

/**
 * Each of those three has a twin for the tests with the tag `long`, which do not all fit into CI's 45
 * minutes. `npm run test:long` runs them, and CI a share.
 */
export const longOf = (project: string): string => `long-${project}`;

export const TEST_FILES = sourceFiles().filter(({ path }) => path.endsWith('.test.ts'));

const filesWith = (sign: RegExp): string[] =>
  TEST_FILES.flatMap(({ path, text }) => (sign.test(text) ? [path] : [])).sort();

/** The files in which every test is long. */
export const LONG_FILES: readonly string[] = filesWith(/@module-tag long\b/);

/** The files in which at least one test is long. */
export const WITH_LONG_TESTS: readonly string[] = filesWith(
  /@module-tag long\b|\btags\b.*'long'|\/on-layouts\.js'/,
);

export const SHARES = 16;

/** The files whose long tests belong to one share, from 0 to `SHARES` - 1. */
export function shareOfLong(share: number): string[] {
  const files = WITH_LONG_TESTS.filter((_, i) => i % SHARES === share);
  if (files.length === 0) throw new Error(`LONG_SHARE must be a whole number from 0 to ${SHARES - 1}`);
  return files;
}

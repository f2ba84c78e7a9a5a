import { sourceFiles } from '../tidy/sources.js';

/** The projects of `vitest.config.ts` that `npm test` runs. */
export const QUICK: readonly string[] = ['units', 'isolated', 'computing', 'seeds', 'main-job'];

/** These have no deadlines, so CI runs them with the simulator. */
export const QUICK_WHEN_IDLE: readonly string[] = ['computing', 'seeds'];

/** `npm run test:all` runs these one after the other, */
export const WITH_SERVERS: readonly string[] = ['servers', 'faults'];

/** and this one while they leave a core idle. */
export const SIMULATOR = 'simulator';

/** Each of those three has a twin for the tests with the tag `long`. */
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

/** The simulator's part of `npm test`. */
export const SEEDS: string[] = ['compat-tests/sim/simulation.test.ts'];

/**
 * The real servers' part of `npm test`: Redis's replies, compare-and-swap, siblings, counters and locks, with
 * nodes killed and cut off.
 */
export const MAIN_JOB: string[] = [
  'cases/cases',
  'consistency/cas',
  'consistency/siblings',
  'consistency/counters',
  'consistency/script-locks',
].map((name) => `compat-tests/${name}.test.ts`);

/** These wait most of the time, so they can share the machine. */
const PATIENT_FAULTS = ['operating', 'full-cluster', 'full-large-writes'].map(
  (name) => `compat-tests/faults/${name}.test.ts`,
);

/** The project of `npm run test:all` that has the file's folder. Unit tests have none. */
export function projectOf(path: string): string | undefined {
  if (path.startsWith('compat-tests/sim/')) return SIMULATOR;
  if (path.startsWith('compat-tests/faults/') && !PATIENT_FAULTS.includes(path)) return 'faults';
  return /^compat-tests\/(?!tidy\/)/.test(path) ? 'servers' : undefined;
}

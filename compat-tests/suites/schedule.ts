// Which files a run of CI takes. Every run has `npm test`, the README's promises and all quick files. The
// slow files and the long tests take turns.
import { readDurations } from './durations.js';
import { changedFiles } from './history.js';
import { LONG_FILES, longOf, MAIN_JOB, projectOf, SEEDS, TEST_FILES, WITH_LONG_TESTS } from './projects.js';
import { PROMISED_FILES } from './promises.js';
import { currentTurn, SHORT_CYCLE, shareOut, TURNS } from './turns.js';

/** The tests that one project takes from one file. */
export interface Entry {
  readonly project: string;
  readonly path: string;
  /** Seconds of one of the two workers. */
  readonly cost: number;
}

/** A file that costs more is slow. */
const QUICK_COST = 3;
/** Assumed for long tests until they are measured. Other files count as quick until then. */
const USUAL_LONG_SECONDS = 40;
/** Changed files run out of turn up to this cost. The others wait, and the log names them. */
export const OUT_OF_TURN_COST = 60;
/** This file is in every run, since its mutants take turns one by one. */
const HUNT = 'compat-tests/sim/mutants/hunt.test.ts';
/** Any change can break what programs parse, so that file does not wait either. */
const NEVER_WAITING = [...PROMISED_FILES, HUNT, 'compat-tests/operating/released-forms.test.ts'];

const durations = readDurations();

function entriesOf(paths: readonly string[], isLong: boolean): Entry[] {
  return paths.flatMap((path) => {
    const own = projectOf(path);
    if (own === undefined) return [];
    const project = isLong ? longOf(own) : own;
    const seconds = durations[`${project} ${path}`] ?? (isLong ? USUAL_LONG_SECONDS : 0);
    // These files run alone, while the other worker waits.
    return { project, path, cost: own === 'faults' ? 2 * seconds : seconds };
  });
}

const LONG = entriesOf(WITH_LONG_TESTS, true);
const SHORT = entriesOf(
  TEST_FILES.map(({ path }) => path).filter((path) => ![...LONG_FILES, ...MAIN_JOB, ...SEEDS].includes(path)),
  false,
);
const SLOW = SHORT.filter(({ path, cost }) => cost > QUICK_COST && !NEVER_WAITING.includes(path));

const LONG_SHARES = shareOut(LONG, TURNS);
/** A turn with costly long tests gets fewer slow files. The first turns have the costliest. */
const SLOW_SHARES = shareOut(
  SLOW,
  SHORT_CYCLE,
  LONG_SHARES.map((share) => share.reduce((sum, { cost }) => sum + cost, 0)),
);

/** The entries that a run of CI leaves out. */
export function waitingIn(turn: number, changed: readonly string[]): Entry[] {
  const due = [...SLOW_SHARES[turn % SHORT_CYCLE], ...LONG_SHARES[turn]];
  const others = [...SLOW, ...LONG].filter((entry) => !due.includes(entry));
  let spent = 0;
  for (const entry of others.filter(({ path }) => changed.includes(path)).sort((a, b) => a.cost - b.cost)) {
    spent += entry.cost;
    if (spent <= OUT_OF_TURN_COST) due.push(entry);
  }
  return others.filter((entry) => !due.includes(entry));
}

/** The entries of this run. `npm run test:long` has all that take turns. */
export function scheduled(): Entry[] {
  if (process.env['ALL_TURNS'] === 'yes')
    return [...SHORT.filter(({ path }) => path === HUNT), ...SLOW, ...LONG];
  const turn = currentTurn();
  const waiting = turn === undefined ? [] : waitingIn(turn, changedFiles());
  return [...SHORT, ...LONG].filter((entry) => !waiting.includes(entry));
}

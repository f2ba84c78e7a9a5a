import { execFileSync, spawnSync } from 'node:child_process';
import { relative } from 'node:path';
import { expect, it } from 'vitest';
import {
  LONG_FILES,
  longOf,
  QUICK,
  SIMULATOR,
  TEST_FILES as tests,
  WITH_LONG_TESTS,
  WITH_SERVERS,
} from '../suites/projects.js';
import { waitingIn } from '../suites/schedule.js';

const pathsOf = (files: readonly { path: string }[]): string[] => files.map(({ path }) => path).sort();

/** Signs that a file runs a program of Redis, by itself or through the harness. */
const NEEDS_REDIS =
  /\bRedis(Server|Oracle)\.|\bWorkload\.start|redis-cluster\.js'|\(\s*'redis-(server|cli|benchmark)',/;

const VITEST = 'node_modules/vitest/vitest.mjs';

function listFiles(variables: NodeJS.ProcessEnv = {}): { file: string; projectName: string }[] {
  const env = { ...process.env, CI_TURN: undefined, CI_BASE: undefined, ...variables };
  return JSON.parse(
    execFileSync(process.execPath, [VITEST, 'list', '--filesOnly', '--json'], { encoding: 'utf8', env }),
  );
}

function pathsIn(listed: ReturnType<typeof listFiles>, projects: readonly string[]): string[] {
  const files = listed.filter(({ projectName }) => projects.includes(projectName));
  return files.map(({ file }) => relative('.', file).replaceAll('\\', '/')).sort();
}

const SHORT = [...QUICK, SIMULATOR, ...WITH_SERVERS];
const LONG = [SIMULATOR, ...WITH_SERVERS].map(longOf);

const listed = listFiles();

it('every test belongs to exactly one project', () => {
  for (const project of [...SHORT, ...LONG]) expect(pathsIn(listed, [project]), project).not.toEqual([]);
  expect([...pathsIn(listed, SHORT), ...LONG_FILES].sort()).toEqual(pathsOf(tests));
  expect(pathsIn(listed, LONG)).toEqual(WITH_LONG_TESTS);
});

it('a run of CI leaves out only what waits for its turn, and npm run test:long has that', () => {
  const namesIn = (files: typeof listed): string[] =>
    [...SHORT, ...LONG].flatMap((project) => pathsIn(files, [project]).map((path) => `${project} ${path}`));
  const waiting = waitingIn(1, []).map(({ project, path }) => `${project} ${path}`);
  expect([...namesIn(listFiles({ CI_TURN: '1' })), ...waiting].sort()).toEqual(namesIn(listed).sort());
  expect(namesIn(listFiles({ ALL_TURNS: 'yes' }))).toEqual(expect.arrayContaining(waiting));
});

it('CI fails if a test is skipped that is not listed', () => {
  const run = [VITEST, 'run', '--reporter=./compat-tests/suites/skips.ts', 'cluster/turn.test.ts'];
  expect(spawnSync(process.execPath, run).status).toBe(0);
  const skipping = spawnSync(process.execPath, [...run, '-t', 'no such title'], { encoding: 'utf8' });
  expect(skipping).toMatchObject({ status: 1, stdout: expect.stringContaining('not listed') });
});

it('tests that need Redis have the tag by which they are skipped without it', () => {
  const isTagged = (text: string): boolean => /@module-tag\sredis|tags: \[.*'redis'/.test(text);
  expect(pathsOf(tests.filter(({ text }) => NEEDS_REDIS.test(text) && !isTagged(text)))).toEqual([]);
});

it("the simulator's tests set no timeout of their own, since they may have to wait for a core", () => {
  const timed = tests.filter(
    ({ path, text }) =>
      path.startsWith('compat-tests/sim/') && /\{ timeout: \w+ \},|^ *\}, [\d_]{5,}\);$/m.test(text),
  );
  expect(pathsOf(timed)).toEqual([]);
});

it('no test sets a bound on a time that it has measured', () => {
  const timed = /expect\((Date|performance)\.now\(\)[^\n]*\.toBeLessThan/;
  expect(pathsOf(tests.filter(({ text }) => timed.test(text)))).toEqual([]);
});

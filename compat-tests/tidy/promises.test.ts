import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { LONG_FILES } from '../suites/projects.js';
import { filesNamed, PROMISES } from '../suites/promises.js';
import { waitingIn } from '../suites/schedule.js';
import { TURNS } from '../suites/turns.js';

const waiting = Array.from({ length: TURNS }, (_, turn) => waitingIn(turn, [])).flat();
const SLOW_FILES = waiting.filter(({ project }) => !project.startsWith('long')).map(({ path }) => path);
const BY_TURNS = new Set([...LONG_FILES, ...SLOW_FILES]);

it.each(Object.entries(PROMISES))('every run of CI tests the promise "%s"', (_, names) => {
  expect(filesNamed(names).filter((path) => !existsSync(path) || BY_TURNS.has(path))).toEqual([]);
});

it('the README makes each of these promises in these words', () => {
  const readme = readFileSync('README.md', 'utf8')
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replace(/\s+/g, ' ');
  expect(Object.keys(PROMISES).filter((promise) => !readme.includes(promise))).toEqual([]);
});

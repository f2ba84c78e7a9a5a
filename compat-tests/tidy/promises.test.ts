import { existsSync } from 'node:fs';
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

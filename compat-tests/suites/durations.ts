// How long the files take, by which CI shares them out. Each run notes its times in `dist/`, and
// `npm run durations` takes them into the table.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { QUICK } from './projects.js';

const TABLE = 'compat-tests/suites/durations.json';
const NOTES = 'dist/.durations';

/** Seconds, by `project path`. */
export function readDurations(): Record<string, number> {
  return JSON.parse(readFileSync(TABLE, 'utf8'));
}

export function adoptDurations(): void {
  const notes = existsSync(NOTES) ? readFileSync(NOTES, 'utf8').trim().split('\n') : [];
  const all = Object.assign(readDurations(), ...notes.map((line) => JSON.parse(line)));
  const keys = Object.keys(all).filter((key) => existsSync(key.split(' ')[1]));
  writeFileSync(TABLE, `${JSON.stringify(all, keys.sort(), 2)}\n`);
}

export default class DurationNotes implements Reporter {
  onTestModuleEnd(file: TestModule): void {
    const { name, globalConfig } = file.project;
    if (file.state() !== 'passed' || QUICK.includes(name) || globalConfig.testNamePattern) return;
    const { processorMs } = file.meta() as { processorMs?: number };
    const seconds = Math.ceil((processorMs ?? file.diagnostic().duration) / 1000);
    appendFileSync(NOTES, `${JSON.stringify({ [`${name} ${relative('.', file.moduleId)}`]: seconds })}\n`);
  }
}

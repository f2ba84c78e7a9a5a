import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { cached } from '../harness/files/cache.js';
import { temporaryFolder } from '../harness/servers.js';
import { changedFiles, readHistory } from '../suites/history.js';
import { type Entry, OUT_OF_TURN_COST, waitingIn } from '../suites/schedule.js';
import { currentTurn, SHORT_CYCLE, shareOut, TURNS } from '../suites/turns.js';

const costOf = (items: readonly { cost: number }[]): number => items.reduce((sum, { cost }) => sum + cost, 0);

function newFolder(): string {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  return path;
}

it('shares have the same cost, not the same number of files', () => {
  const items = [1, 6, 2, 3].map((cost) => ({ cost }));
  expect(shareOut(items, 2).map(costOf)).toEqual([6, 6]);
  expect(shareOut(items, 2, [10, 0]).map(costOf)).toEqual([1, 11]);
});

it('whatever a run of CI leaves out has its turn', () => {
  const runs = Array.from({ length: TURNS }, (_, turn) => waitingIn(turn, []));
  for (const entry of new Set(runs.flat())) {
    const turns = runs.filter((waiting) => !waiting.includes(entry));
    expect(turns.length, entry.path).toBe(entry.project.startsWith('long') ? 1 : TURNS / SHORT_CYCLE);
  }
});

it('changed files run out of turn, within a bound', () => {
  const waiting = waitingIn(0, []).sort((a, b) => a.cost - b.cost);
  const after = (changed: readonly Entry[]): Entry[] =>
    waitingIn(
      0,
      changed.map(({ path }) => path),
    );
  expect(after([waiting[0]])).not.toContain(waiting[0]);
  expect(costOf(waiting) - costOf(after(waiting))).toBeLessThanOrEqual(OUT_OF_TURN_COST);
});

it.each(['', '-1', '1.5', String(TURNS)])('CI_TURN=%s is refused', (text) => {
  expect(() => currentTurn(text)).toThrow('whole number');
});

it('a mend or a change of the manual keeps the turn of its parent, and a larger commit draws anew', () => {
  const folder = newFolder();
  const author = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  const git = (...args: string[]): unknown =>
    execFileSync('git', [...author.flatMap((line) => ['-c', line]), ...args], { cwd: folder, stdio: 'pipe' });
  const commit = (name: string, lines: number): ReturnType<typeof readHistory> => {
    writeFileSync(join(folder, name), 'line\n'.repeat(lines));
    git('add', name);
    git('commit', '-m', name);
    return readHistory(folder);
  };
  git('init');
  // A shallow clone looks the same.
  expect(changedFiles(commit('first.ts', 100).base, folder)).toEqual([]);
  const feature = commit('feature.ts', 100);
  expect(commit('mend.ts', 60)).toEqual(feature);
  expect(commit('manual.md', 100)).toEqual(feature);
  expect(changedFiles(feature.base, folder)).toEqual(['feature.ts', 'manual.md', 'mend.ts']);
  expect(commit('next.ts', 61).draw).not.toBe(feature.draw);
  expect(() => changedFiles('no-such-branch', folder)).toThrow('must name a commit');
});

it('without a history, CI takes the first turn and nothing counts as changed', () => {
  const folder = newFolder();
  const { draw, base } = readHistory(folder);
  expect([draw, changedFiles(base, folder)]).toEqual([0, []]);
});

it('the cache serves only complete entries, and only for a week', () => {
  vi.stubEnv('XDG_CACHE_HOME', newFolder());
  onTestFinished(() => void vi.unstubAllEnvs().useRealTimers());
  const fail = (): never => {
    throw new Error('interrupted');
  };
  expect(() => cached('key', fail)).toThrow('interrupted');
  const first = cached('key', mkdirSync);
  expect(existsSync(first)).toBe(true);
  expect(cached('key', fail)).toBe(first);
  expect(cached('other key', mkdirSync)).not.toBe(first);
  vi.setSystemTime(Date.now() + 9 * 86_400_000);
  expect(cached('key', mkdirSync)).not.toBe(first);
  expect(existsSync(first)).toBe(false);
});

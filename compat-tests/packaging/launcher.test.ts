import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { BENCHMARKS } from '../../bench/programs.js';
import { EXAMPLES } from '../../examples/programs.js';

const run = (folder: string, ...argv: string[]) =>
  spawnSync(process.execPath, [`dist/${folder}/launch.js`, ...argv], { encoding: 'utf8' });

describe.each([
  ['bench', BENCHMARKS],
  ['examples', EXAMPLES],
])('the launcher of %s', (folder, programs) => {
  it('lists the names when it is given none, and each has its file', () => {
    const { status, stdout } = run(folder);
    expect([status, stdout.match(/(?<=^ {2})\S+/gm)]).toEqual([0, Object.keys(programs)]);
    expect(Object.values(programs).filter(([source]) => !existsSync(source))).toEqual([]);
  });

  it('refuses an unknown name', () => {
    const { status, stderr } = run(folder, 'constructor');
    expect([status, stderr.split('\n')[0]]).toEqual([1, 'Unknown name: constructor']);
  });
});

it('a benchmark gets its flags, and flags without a name go to the main one', () => {
  expect(run('bench', 'ring', '--help').stdout).toMatch(/^npm run bench -- ring /);
  expect(run('bench', '--only', 'steps', '--help').stdout).toMatch(/^npm run bench -- main /);
});

it('an example runs', () => {
  const { status, stdout } = run('examples', 'test');
  expect([status, stdout]).toEqual([0, expect.stringMatching(/pass 1\n/)]);
});

import { expect, it, vi } from 'vitest';
import { mallocNote, type Program, restartWithMallocVariables } from './malloc.js';

const CAP = 512 << 20;

function restartsOf(differences: Partial<Program>, capBytes = CAP): unknown[][] {
  const execve = vi.fn();
  const argv = ['node', 'main.js', 'server'];
  const program = { execPath: '/node', execArgv: ['--flag'], argv, env: { OWN: 'kept' }, execve };
  restartWithMallocVariables({ ...program, ...differences }, capBytes);
  return execve.mock.calls;
}

it('a node under a tight cap restarts once, with its arguments and the variables for glibc', () => {
  const [[file, args, env]] = restartsOf({}) as [[string, string[], NodeJS.ProcessEnv]];
  expect([file, args]).toEqual(['/node', ['/node', '--flag', 'main.js', 'server']]);
  expect(env).toMatchObject({ OWN: 'kept', MALLOC_MMAP_THRESHOLD_: '262144' });
  expect(mallocNote(env, CAP)).toBeUndefined();
  const stripped = Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('MALLOC_')));
  expect(restartsOf({ env: stripped })).toEqual([]);
  expect(mallocNote(stripped, CAP)).toContain('MALLOC_TRIM_THRESHOLD_=4194304');
});

it.each<[string, Partial<Program>, number?]>([
  ['without a cap', {}, Number.POSITIVE_INFINITY],
  ["against the operator's choice", { env: { MALLOC_MMAP_THRESHOLD_: '65536' } }],
  ['if a process manager has a channel to it', { channel: {} }],
  ['if its config comes through an open file', { argv: ['node', 'main.js', '/dev/fd/63'] }],
])('a node does not restart %s', (_, differences, capBytes) => {
  expect(restartsOf(differences, capBytes)).toEqual([]);
});

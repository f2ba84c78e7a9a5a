import { expect, it } from 'vitest';
import { TestDesk } from '../../commands/server-bench.test-support.js';
import { isKeptOut } from './changed-users.js';

it('while the default user is open, protected mode keeps out other machines and no local client', () => {
  const hosts = ['127.0.0.1', '::1', '::ffff:127.0.0.1', '192.0.2.1', '::ffff:192.0.2.1'];
  const keptOut = (flags: Record<string, string>): string[] =>
    hosts.filter((host) => isKeptOut(new TestDesk([], flags).server, host));
  expect(keptOut({})).toEqual(['192.0.2.1', '::ffff:192.0.2.1']);
  expect(keptOut({ 'protected-mode': 'no' })).toEqual([]);
  expect(keptOut({ requirepass: 'pw' })).toEqual([]);
  expect(keptOut({ user: 'default off' })).toEqual([]);
});

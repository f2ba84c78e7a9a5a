import { expect, it } from 'vitest';
import { withoutPasswords } from './passwords.js';

it.each([
  ['redis://:sesame@host', 'redis://***@host'],
  ['rediss://me:se@s/a#me@host:1', 'rediss://***@host:1'],
  ['redis:/sesame@host', 'redis:/***@host'],
  ['default:sesame@host', 'default:***@host'],
  ['redis://host?password=sesame', 'redis://host?***'],
  ['redis://host:6379', 'redis://host:6379'],
  ['backups/me@home.rdb', 'backups/me@home.rdb'],
])('a message shows the argument %s as %s, and keys as they are', (arg, shown) => {
  expect(withoutPasswords(`${arg} has no "user:1@a"`, ['import', arg])).toBe(`${shown} has no "user:1@a"`);
});

it.each([
  ['--pass=sesame', '--pass=***'],
  ['-asesame', '-a***'],
  ['--pass', '--pass'],
])('the unknown option %s is shown as %s', (arg, shown) => {
  expect(withoutPasswords(`unknown option '${arg}'\n`, [arg])).toBe(`unknown option '${shown}'\n`);
});

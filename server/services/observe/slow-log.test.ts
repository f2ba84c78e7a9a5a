import { expect, it } from 'vitest';
import { shownCommand } from './slow-log.js';

it.each([
  ['HELLO 2 AUTH app pw SETNAME auth AUTH app pw', 'HELLO 2 AUTH * * SETNAME auth AUTH * *'],
  ['HELLO 2 AUTH pw', 'HELLO 2 AUTH *'],
  ['MIGRATE host 1 auth 0 0 AUTH pw COPY AUTH2 app pw', 'MIGRATE host 1 auth 0 0 AUTH * COPY AUTH2 * *'],
  ['MIGRATE host 1  0 0 AUTH keys AUTH pw KEYS auth b', 'MIGRATE host 1  0 0 AUTH * AUTH * KEYS auth b'],
])('%s is shown without any of its passwords', (command, shown) => {
  expect(shownCommand(command.split(' '), 32, 128).join(' ')).toBe(shown.replaceAll('*', '(redacted)'));
});

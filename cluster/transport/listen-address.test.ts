import { expect, it } from 'vitest';
import { isLoopback } from './listen-address.js';

it('recognises loopback addresses, but not host names that begin like one', () => {
  const hosts = ['localhost', '127.0.0.1', '127.1', '::1', '127.example.com', '10.0.0.1'];
  expect(hosts.filter(isLoopback)).toEqual(hosts.slice(0, 4));
});

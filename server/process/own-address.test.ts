import { expect, it } from 'vitest';
import { Settings } from '../settings/config/settings.js';
import { announcedHost } from './own-address.js';

it('a node announces an address that other machines can reach, if it listens on one', () => {
  const announced = (host: string): string =>
    announcedHost(Settings.load({ flags: { host }, env: {} }).values, false);
  expect(announced('127.0.0.1 -::1 10.0.0.5')).toBe('10.0.0.5');
  expect(announced('::1 127.0.0.1')).toBe('[::1]');
  expect(() => announced('127.0.0.1 0.0.0.0')).toThrow('set announce-host');
});

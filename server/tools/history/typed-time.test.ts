import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { secondText } from './second-text.js';
import { secondOf } from './typed-time.js';

/** In Berlin, the next day has begun. */
const NOW = new Date('2026-11-10T23:30:00.700Z');

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterAll(() => void vi.unstubAllEnvs());

it.each([
  ['10 minutes ago', '11-10T23:20:00'],
  ['1h30m ago', '11-10T22:00:00'],
  ['half an hour ago', '11-10T23:00:00'],
  ['five minutes ago', '11-10T23:25:00'],
  ['480 hours ago', '10-21T23:30:00'],
  ['00:05', '11-10T23:05:00'],
  ['22:05:30 UTC', '11-10T22:05:30'],
  ['yesterday  2:05pm', '11-10T13:05:00'],
  ['yesterday noon', '11-10T11:00:00'],
  ['Nov 3 14:00', '11-03T13:00:00'],
  ['2026-07-04 14:05:30', '07-04T12:05:30'],
  ['2026-07-04T04:05:30', '07-04T02:05:30'],
  ['2026-07-04T14:05:30Z', '07-04T14:05:30'],
  ['2026-07-04T14:05:30+0530', '07-04T08:35:30'],
  ['2026-07-04 14:05:30 -05:00', '07-04T19:05:30'],
  ['2026-10-25 02:30 +01:00', '10-25T01:30:00'],
  ['2026-10-25 02:30 +02:00', '10-25T00:30:00'],
  ['2026-03-29T02:30:00Z', '03-29T02:30:00'],
  ['Tue Nov 10 21:15:37 UTC 2026', '11-10T21:15:37'],
  ['2026-07-04T14:05:30.500Z', '07-04T14:05:29'],
  ['1767225700', '01-01T00:01:40'],
  ['1767225700500', '01-01T00:01:39'],
])('%j is 2026-%s in UTC', (text, expected) => {
  expect(secondText(secondOf(text, NOW))).toBe(`2026-${expected}Z`);
});

it.each([
  ['', 'one exact time'],
  ['14:05 or so', 'one exact time'],
  ['a few minutes ago', 'one exact time'],
  ['14:00 to 15:00', 'one exact time'],
  ['14:00-14:30', 'one exact time'],
  ['2026-02-30 10:00', 'one exact time'],
  ['2026-07-04T25:00:00Z', 'one exact time'],
  ['yesterday', 'no time of day'],
  ['2026-07-04', 'no time of day'],
  ['03/04/2026 14:00', 'day and month'],
  ['friday 14:00', 'without a date'],
  ['14:05 CST', 'time zones'],
  ['2:05', 'am or pm'],
  ['yesterday at 11', 'am or pm'],
  ['2026-10-25 02:30', 'clocks were changed'],
  ['2026-03-29 02:30', /clocks were changed|one exact time/],
])('%j is refused', (text, why) => {
  expect(() => secondOf(text, NOW)).toThrow(why);
});

it('hours are counted across a change of the clocks', () => {
  expect(secondText(secondOf('2 hours ago', new Date('2026-03-29T02:30:00Z')))).toBe('2026-03-29T00:30:00Z');
});

import { expect, it } from 'vitest';
import { commandTable } from '../../commands/index.js';
import { RecentDelays } from './recent-delays.js';

it('the figures cover the last five seconds', () => {
  const delays = new RecentDelays();
  const sort = commandTable().named('sort')!;
  let now = 0;
  delays.threadTimes = () => ({ busyMs: now / 2, starvedMs: now / 4 });
  const pass = (seconds: number, each = (): void => {}): void => {
    for (let i = 0; i < seconds; i++) {
      each();
      now += 1000;
      delays.sample(now);
    }
  };
  delays.sample(now);
  pass(7, () => {
    for (const ms of [0.002, 0.008, 0.009]) delays.synced(ms);
    delays.ranLong(sort, now / 100);
  });
  expect(delays.figures).toEqual({
    spanMs: 5000,
    syncs: { count: 15, ms: 0.008, leastMs: 0.002 },
    busy: 0.5,
    starved: 0.25,
    commands: [{ name: 'sort', count: 5, ms: 200, longestMs: 60, isInBackground: false }],
  });
  pass(5);
  expect(delays.figures).toMatchObject({ syncs: { count: 0, ms: 0 }, commands: [] });
  expect(delays.syncCount).toBe(21);
});

import { expect, it } from 'vitest';
import { Listener } from './listener.js';

it.each([
  ['an idle connection that the node has closed', '', true, 0, 0],
  ['a connection with a command under way', '', false, 0, 500],
  ['a connection with unsent replies', '', true, 1, 500],
  ['StackExchange.Redis, until it closes its side', 'SE.Redis', true, 0, 500],
])('the wait of expel for %s', (_, libName, ended, unread, waitMs) => {
  let now = 0;
  const setTimer = (ms: number, run: () => void): void => {
    now += ms;
    run();
  };
  const connection = { session: {}, client: { libName, name: '' }, ended, unread, finish: () => {} };
  const listener = {
    connections: new Map([[connection.session, connection]]),
    drainingClock: { preciseNow: () => now, setTimer },
  };
  const ends: number[] = [];
  Listener.prototype.expel.call(
    listener,
    () => true,
    () => ends.push(now),
  );
  expect(ends).toEqual([waitMs]);
});

import { beforeEach, expect, it } from 'vitest';
import { SlowReaders } from './slow-readers.js';

const MB = 1 << 20;

class Client {
  isClosed = false;

  wake(): void {}

  closeUnread(): void {
    this.isClosed = true;
  }
}

let readers: SlowReaders;
let first: Client;
let second: Client;
beforeEach(() => {
  readers = new SlowReaders(() => 10 * MB);
  [first, second] = [new Client(), new Client()];
});

function tick(times: number, each = (): void => {}): void {
  for (let i = 0; i < times; i++) {
    each();
    readers.tick();
  }
}

it('the commands of a client wait while it is behind and reads', () => {
  tick(100, () => readers.note(first, 5 * MB, true));
  expect(readers.holds(first)).toBe(true);
  readers.note(first, 100, true);
  expect(readers.holds(first)).toBe(false);
});

it('a single client that does not read is served on, and holds nobody up', () => {
  readers.note(first, 80 * MB, false);
  tick(1000);
  expect([readers.holds(first), readers.areFull, first.isClosed]).toEqual([false, false, false]);
});

it('beyond the budget all wait, until the client that does not read is closed', () => {
  readers.note(first, 20 * MB, false);
  const reads = (): void => readers.note(second, 30 * MB, true);
  tick(100, reads);
  expect([readers.holds(first), readers.areFull, first.isClosed]).toEqual([true, true, false]);
  tick(300, reads);
  expect([readers.areFull, first.isClosed, second.isClosed]).toEqual([false, true, false]);
});

it('is busy while two clients read long replies, but not for one, or once they have stopped reading', () => {
  readers.note(first, 40 * MB, false);
  expect(readers.areBusy).toBe(false);
  readers.note(second, 6 * MB, false);
  expect(readers.areBusy).toBe(true);
  tick(20);
  expect(readers.areBusy).toBe(false);
});

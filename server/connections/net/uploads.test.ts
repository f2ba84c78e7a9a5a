import { beforeEach, expect, it } from 'vitest';
import { Uploads } from './uploads.js';

const MB = 1 << 20;

class Client {
  waitsForNode = false;
  isWoken = false;
  isClosed = false;

  closeStalled(): void {
    this.isClosed = true;
  }

  wake(): void {
    this.isWoken = true;
  }
}

let uploads: Uploads;
let clients: Client[];
let isTaken: boolean;
beforeEach(() => {
  isTaken = false;
  uploads = new Uploads({ sharedBytes: () => 4 * MB, stalledBytes: () => 80 * MB, isTaken: () => isTaken });
  clients = [50 * MB, 3 * MB, 3 * MB, 100].map((bytes) => {
    const client = new Client();
    uploads.note(client, bytes);
    return client;
  });
});

const read = (): boolean[] => clients.map((client) => uploads.mayRead(client));

it('beyond the budget only the oldest upload is read, and short commands', () => {
  expect(read()).toEqual([true, false, false, true]);
  uploads.update(clients[0], 0);
  expect(read()).toEqual([true, true, true, true]);
  expect(clients.map(({ isWoken }) => isWoken)).toEqual([false, true, true, false]);
});

it.each([
  ['keeps its place while it sends', MB, false, false],
  ['keeps its place while it waits for the node', 0, true, false],
  ['makes way if it only trickles', 1, false, true],
])('the oldest upload %s', (_, bytesPerTick, waitsForNode, isNextRead) => {
  clients[0].waitsForNode = waitsForNode;
  for (let i = 0; i < 15; i++) {
    uploads.note(clients[0], 50 * MB + i * bytesPerTick);
    uploads.tick();
  }
  expect(read()[1]).toBe(isNextRead);
});

it('not even the oldest upload is read beyond the budget while a long command runs', () => {
  isTaken = true;
  expect(read()).toEqual([false, false, false, true]);
  uploads.tick();
  isTaken = false;
  uploads.tick();
  expect([read()[0], clients[0].isWoken]).toEqual([true, true]);
});

it('stalled uploads keep only so much memory: the next keeps its place, and is closed if others go on waiting', () => {
  const tick = (times: number): void => {
    for (let i = 0; i < times; i++) uploads.tick();
  };
  tick(10);
  uploads.note(clients[1], 50 * MB);
  uploads.note(clients[2], 5 * MB);
  tick(100);
  expect([read()[2], clients[1].isClosed]).toEqual([false, false]);
  tick(305);
  expect(read()[2]).toBe(true);
  expect(clients.map(({ isClosed }) => isClosed)).toEqual([false, true, false, false]);
});

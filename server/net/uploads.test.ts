import { beforeEach, expect, it } from 'vitest';
import { Uploads } from './uploads.js';

const MB = 1 << 20;

class Client {
  waitsForNode = false;
  isWoken = false;

  wake(): void {
    this.isWoken = true;
  }
}

let uploads: Uploads;
let clients: Client[];
beforeEach(() => {
  uploads = new Uploads(() => 4 * MB);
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

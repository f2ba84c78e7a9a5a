import { expect, it } from 'vitest';
import { LargeVersion } from '../../../storage/values/index.js';
import type { Operation } from '../operation.js';
import { ReplyRoom } from './reply-room.js';

const MB = 1 << 20;

it('builds the next long reply only when the last has been handed over, and skips a client that is behind', () => {
  const deferred: (() => void)[] = [];
  const ran: number[] = [];
  const run = (operation: Operation): void => {
    if (room.delays(operation)) return;
    ran.push(operations.indexOf(operation));
    room.ran(operation);
  };
  const store = { bodies: { hold: () => () => {} } } as never;
  const clock = { defer: (later: () => void) => void deferred.push(later), now: () => 0, elapsed: () => 0 };
  const room = new ReplyRoom(store, clock, { requestTimeout: () => 1000 }, run);
  room.budget = { mostBytes: () => 40 * MB, isFull: () => false };
  const record = { siblings: [Object.create(LargeVersion.prototype)] };
  const operations = [false, true, false, false].map((isAheadOfClient) => {
    const request = { mayBuildLongReply: true, builtBytes: 50 * MB, isAheadOfClient };
    return { request, places: [{ record }] } as unknown as Operation;
  });
  operations.forEach(run);
  room.ended(operations[0]);
  room.letIn();
  expect(ran).toEqual([0]);
  for (const later of deferred) later();
  expect(ran).toEqual([0, 2]);
  expect(room.endedBytes).toBe(50 * MB);
});

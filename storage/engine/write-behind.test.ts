import { beforeEach, expect, it, vi } from 'vitest';
import type { CompletionCallback } from './engine.js';
import { getMany } from './engine.test-support.js';
import { MemoryEngine } from './engine-memory.js';
import { SYSTEM_COMMIT_LOG_CLOCK } from './log-clock.js';
import { LogFrame, LogFrameSlabPool } from './log-frame.js';
import { APPLIED_LOG_SEQ_KEY, WriteBehind } from './write-behind.js';

let database: MemoryEngine;
let writeBehind: WriteBehind;
let slabs: LogFrameSlabPool;
let seq: number;
beforeEach(async () => {
  database = new MemoryEngine((run) => process.nextTick(run));
  await database.open();
  [writeBehind, slabs, seq] = [
    new WriteBehind(database, SYSTEM_COMMIT_LOG_CLOCK, 0, (done) => done(null)),
    new LogFrameSlabPool(),
    0,
  ];
  return () => writeBehind.stop();
});

const valueFor = (key: string): string => key.padEnd(10_000, '.');

/** Returns the memory that the frame lies in. */
function log(...keys: string[]): Buffer {
  const frame = new LogFrame(slabs);
  for (const key of keys) frame.add(Buffer.from(key), Buffer.from(valueFor(key)));
  frame.seal(++seq);
  writeBehind.add(frame, seq);
  return frame.buffer;
}

const handedOver = (): Promise<unknown> => new Promise((resolve) => writeBehind.settle(resolve));

it('uses the memory of rows again once the database has them, and not before', async () => {
  const memory = new Set<Buffer>();
  const keys: string[] = [];
  for (let round = 0; round < 20; round++) {
    for (const rows of [1, 7, 20, 3, 9]) {
      const own = Array.from({ length: rows }, (_, i) => `${seq}:${i}`);
      keys.push(...own);
      memory.add(log(...own));
    }
    await handedOver();
  }
  expect(memory.size).toBeLessThan(6);
  const values = await getMany(database, ...keys);
  expect(keys.filter((key, i) => values[i] !== valueFor(key))).toEqual([]);
});

it.each([
  ['by its key', () => writeBehind.find('a')!],
  ['in a walk', () => writeBehind.rowsIn({ from: Buffer.from('a'), to: Buffer.from('b') })[0][1]],
])('never writes over a row that a reader has found %s', async (_, read) => {
  log('a');
  const row = read();
  await handedOver();
  log('b');
  expect(row.value!.toString() === valueFor('a')).toBe(true);
});

it('finds the newest rows of a range in order, also among those of a very large batch', () => {
  const names = Array.from({ length: 9000 }, (_, i) => String((i * 7919) % 9000));
  const frame = new LogFrame(slabs);
  for (const name of names) frame.add(Buffer.from(name), null);
  frame.seal(++seq);
  writeBehind.add(frame, seq);
  log('30');
  const range = { from: Buffer.from('2990'), to: Buffer.from('401') };
  const expected = names.filter((name) => name >= '2990' && name < '401').sort();
  expect(writeBehind.rowsIn({ ...range, reverse: true }).map(([name]) => name)).toEqual(
    expected.toReversed(),
  );
  expect(writeBehind.rowsIn(range).flatMap(([name, row]) => (row.value ? name : []))).toEqual(['30']);
});

it.each([
  [true, undefined],
  [false, valueFor('u1')],
])(
  'keeps a short-lived row from the database only if its deletion is synced: %s',
  async (isSynced, stored) => {
    log('u1', ...Array.from({ length: 110 }, (_, i) => `filler ${i}`));
    const frame = new LogFrame(slabs);
    frame.add(Buffer.from('u1'), null);
    frame.seal(++seq);
    writeBehind.add(frame, seq, isSynced);
    await new Promise((resolve) => writeBehind.settle(resolve, 1));
    expect(await getMany(database, 'u1')).toEqual([stored]);
  },
);

it('holds a full batch back until the deletion of its short-lived row is synced', async () => {
  log('u1', ...Array.from({ length: 110 }, (_, i) => `filler ${i}`));
  for (const key of ['a', 'b', 'c', 'u1', 'd']) {
    const frame = new LogFrame(slabs);
    frame.add(Buffer.from(key), null);
    frame.seal(++seq);
    writeBehind.add(frame, seq, key !== 'u1');
  }
  await new Promise((resolve) => setImmediate(resolve));
  expect(await getMany(database, 'u1', 'filler 0')).toEqual([undefined, expect.anything()]);
});

it.each([
  ['in parts once the log is synced', null, 5],
  ['whole if the log cannot be synced', new Error('IO error'), 1],
])('writes a long batch %s, and marks it as applied only at its end', async (_, error, parts) => {
  const syncs: CompletionCallback[] = [];
  writeBehind = new WriteBehind(database, SYSTEM_COMMIT_LOG_CLOCK, 0, (done) => void syncs.push(done));
  const loggedRows: unknown[] = [];
  const batch = database.batch.bind(database);
  database.batch = () => {
    loggedRows.push(database.getManyNow([APPLIED_LOG_SEQ_KEY])[0]);
    return batch();
  };
  const keys = Array.from({ length: 900 }, (_, i) => `${i}`);
  const memory = log(...keys);
  expect(loggedRows).toEqual([]);
  syncs[0](error);
  await vi.waitUntil(() => writeBehind.isEmpty, 30_000);
  expect(loggedRows).toEqual(Array(parts).fill(undefined));
  expect(memory.length).toBe(0);
  const values = await getMany(database, ...keys);
  expect(keys.filter((key, i) => values[i] !== valueFor(key))).toEqual([]);
});

it('goes on with a long batch at the part that the database has refused', async () => {
  const batch = database.batch.bind(database);
  const lengths: number[] = [];
  database.batch = () => {
    const part = batch();
    const write = part.write.bind(part);
    part.write = (sync, done) =>
      lengths.push(part.length) === 3 ? done(new Error('full')) : write(sync, done);
    return part;
  };
  const keys = Array.from({ length: 900 }, (_, i) => `${i}`);
  log(...keys);
  expect(await handedOver()).toBeNull();
  // The last part also has the row with the frame's number.
  expect(lengths.toSpliced(2, 1).reduce((sum, rows) => sum + rows)).toBe(keys.length + 1);
  const values = await getMany(database, ...keys);
  expect(keys.filter((key, i) => values[i] !== valueFor(key))).toEqual([]);
});

it('writes a long short-lived row after all if its deletion does not come in time', async () => {
  const timers: (() => void)[] = [];
  const clock = {
    ...SYSTEM_COMMIT_LOG_CLOCK,
    setTimer: (_: number, run: () => void) => timers.push(run),
    clearTimer: () => {},
  };
  writeBehind = new WriteBehind(database, clock, 0, (done) => done(null));
  const frame = new LogFrame(slabs);
  frame.add(Buffer.from('u'), Buffer.alloc(9_000_000));
  writeBehind.add(frame, 1);
  expect(writeBehind.hasLongRowUpTo(1)).toBe(true);
  timers[0]();
  await vi.waitUntil(() => writeBehind.isEmpty, 30_000);
  expect(database.getManyNow([Buffer.from('u')])[0]?.length).toBe(9_000_000);
});

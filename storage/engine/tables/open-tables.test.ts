import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { bytes, close, getMany, next, write } from '../engine.test-support.js';
import { RocksEngine } from '../engine-rocksdb.js';
import { openTablesFor } from './open-tables.js';

const BOUND = 21;
const ALL = { from: bytes('a'), to: bytes('z') };
let folder: string;
let engine: RocksEngine;
let whenClosing: () => void;
let now: number;

const named = (part: string) => readdirSync(folder).filter((name) => name.includes(part));
const limit = () =>
  Number(
    /max_open_files=(\d+)/.exec(readFileSync(join(folder, named('OPTIONS-').sort().at(-1)!), 'utf8'))![1],
  );

async function open() {
  const closing = () => {
    whenClosing();
    return () => {};
  };
  engine = new RocksEngine(folder, { openTables: BOUND }, { failed() {}, lostSome() {}, closing });
  await engine.open();
}

/** Tables that do not overlap are never merged. No time passes, so nobody counts them. */
async function growTo(tables: number) {
  for (let i = 0; named('.sst').length < tables; i++) {
    const key = `key:${1000 + i}`;
    await write(engine, [[key, 'value']]);
    await engine.compact({ from: bytes(key), to: bytes(`${key}:`) });
  }
  now += 1000;
}

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ringkv-tables-'));
  whenClosing = () => {};
  now = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  await open();
});
afterEach(async () => {
  vi.restoreAllMocks();
  whenClosing = () => {};
  await engine.close();
  await rm(folder, { recursive: true, force: true });
});

it('allows as many open tables as fit the memory', () => {
  expect([0.5, 4, 64].map((gigabytes) => openTablesFor(gigabytes * 2 ** 30))).toEqual([64, 335, 1000]);
});

it('lets no table push out another while all fit', async () => {
  await growTo(BOUND);
  await write(engine, [['last', '1']]);
  expect(limit()).toBe(1000);
});

it('tells the bound to a database that has more tables at its start', async () => {
  await growTo(BOUND + 1);
  await engine.close();
  await open();
  expect(limit()).toBe(BOUND);
});

it('opens an outgrown database anew, once, and reads meanwhile see what they would have seen', async () => {
  await growTo(BOUND + 1);
  const reads: Promise<unknown>[] = [];
  whenClosing = vi.fn(() => {
    const walk = engine.iterate({ from: bytes('last'), to: bytes('z') });
    reads.push(
      next(walk, 10).finally(() => close(walk)),
      getMany(engine, 'key:1000', 'last'),
      write(engine, [['later', '2']]),
    );
  });
  await write(engine, [['last', '1']]);
  expect(await Promise.all(reads)).toEqual([['last=1'], ['value', '1'], undefined]);
  expect(limit()).toBe(BOUND);
  now += 1000;
  await write(engine, [['last', '3']]);
  expect(whenClosing).toHaveBeenCalledTimes(1);
});

it('waits with that until no walk is under way', async () => {
  await growTo(BOUND + 1);
  const walk = engine.iterate(ALL);
  await write(engine, [['last', '1']]);
  expect(limit()).toBe(1000);
  expect(await next(walk, 1)).toEqual(['key:1000=value']);
  await close(walk);
  await write(engine, [['last', '2']]);
  expect(limit()).toBe(BOUND);
});

it('waits until the log is short', async () => {
  await growTo(BOUND + 1);
  await write(engine, [['last', 'x'.repeat(5 << 20)]]);
  expect(limit()).toBe(1000);
  await engine.compact({ from: bytes('last'), to: bytes('z') });
  await write(engine, [['last', '2']]);
  expect(limit()).toBe(BOUND);
});

it('waits until a loss from the log has been taken note of', async () => {
  await growTo(BOUND);
  for (const key of ['w1', 'w2', 'w3']) await write(engine, [[key, 'x'.repeat(20_000)]], true);
  await engine.close();
  await truncate(join(folder, named('.log').sort().at(-1)!), 50_000);
  await open();
  await write(engine, [['last', '1']]);
  expect(engine.dropped).not.toBeNull();
  engine.forgetDropped();
  await write(engine, [['last', '2']]);
  expect(limit()).toBe(BOUND);
});

it('merges tables after the opening if asked to during it', async () => {
  await growTo(BOUND + 1);
  let merged: Promise<void> | undefined;
  whenClosing = () => {
    merged ??= engine.compact(ALL);
  };
  await write(
    engine,
    Array.from({ length: BOUND + 1 }, (_, i) => [`key:${1000 + i}`, null]),
  );
  await merged;
  expect(named('.sst')).toEqual([]);
});

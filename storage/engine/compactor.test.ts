import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Compactor } from './compactor.js';
import { DiskEngine } from './engine-disk.js';
import { RocksEngine } from './engine-rocksdb.js';

const MB = 1 << 20;

it.each([
  ['many keys were removed, and the tables are large', { removed: 600, tableBytes: 300 * MB }, 1],
  ['few keys were removed', { removed: 400, tableBytes: 300 * MB }, 0],
  ['the tables are small', { removed: 600, tableBytes: 150 * MB }, 0],
  ['there is much live data', { removed: 600, tableBytes: 9000 * MB, bytes: 2000 * MB }, 0],
])('merges when %s: %o, %i times', async (_, given, times) => {
  const { removed, tableBytes, bytes } = { bytes: 100 * MB, ...given };
  let merges = 0;
  const compactor = new Compactor({
    tableBytes: () => tableBytes,
    compact: async () => void merges++,
    live: () => ({ keys: 1000, bytes }),
    removed: () => removed,
  });
  compactor.tick();
  await new Promise(setImmediate);
  compactor.tick();
  expect(merges).toBe(times);
});

it('a merge frees the room of deleted rows in every part, and a close may come at any time', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ringkv-compactor-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const keys = ['a', 'k', 'z'].map((name) => Buffer.from(name));
  // Each opening makes a table of what was written before.
  for (const isDelete of [false, true]) {
    const rocks = new RocksEngine(folder);
    await rocks.open();
    const batch = rocks.batch();
    for (const key of keys) isDelete ? batch.del(key) : batch.put(key, randomBytes(MB));
    await new Promise((written) => batch.write(true, written));
    await rocks.close();
  }
  const engine = new DiskEngine(folder);
  await engine.open();
  expect(engine.tableBytes).toBeGreaterThan(3 * MB);
  await engine.compact([Buffer.from('m')]);
  expect(engine.tableBytes).toBeLessThan(MB / 10);
  await Promise.all([engine.compact([Buffer.from('m')]), engine.close()]);
});

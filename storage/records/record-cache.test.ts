import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { DAMAGED_RECORD_PLACEHOLDER } from '../values/record.js';
import { packStrings, unpackStrings } from '../values/string-list.js';
import { CACHE_SWEEP_INTERVAL_TICKS, RecordCache, type RecordCacheEntry } from './record-cache.js';
import { RowCache } from './row-cache.js';
import { UncachedRecordSummary } from './uncached.js';

/** What an entry of a key of one letter costs while it has no record. */
const ENTRY_BYTES = 251;

function cacheOf(entries: number): RecordCache {
  return new RecordCache(
    () => entries * ENTRY_BYTES,
    new UncachedRecordSummary(() => 0),
    new RowCache(() => 0),
    (_, record) => record,
  );
}

function make(cache: RecordCache, keys: string, db = 0): RecordCacheEntry[] {
  return [...keys].map((key) => cache.getOrMake(db, 0, key));
}

function kept(cache: RecordCache): string {
  const keys: string[] = [];
  cache.forEach(({ key }) => void keys.push(key));
  return keys.sort().join('');
}

describe('the record cache', () => {
  it('gives a read the entry that writes use, also after an eviction and beside other databases', () => {
    const cache = cacheOf(50);
    let indexed = 0;
    for (let i = 0; i < 5000; i++) {
      const [db, key] = [(i >> 9) % 2, `k${(i * i) % 131}`];
      if (cache.readIndex.find(db, key) !== undefined) indexed++;
      cache.readIndex.prefetch([key, 'absent']);
      expect(cache.getForRead(db, 0, key)).toBe(cache.get(db, key));
      cache.trim();
    }
    expect(indexed).toBeGreaterThan(1000);
  });

  it('drops the entries of absent keys although it has room, unless they are pinned or still read', () => {
    const cache = cacheOf(100);
    const [live, pinned, ...others] = make(cache, 'lprg', 3);
    cache.replace(live, DAMAGED_RECORD_PLACEHOLDER);
    for (const entry of [pinned, ...others]) cache.replace(entry, null);
    pinned.pins++;
    for (let i = 0; i < 3 * CACHE_SWEEP_INTERVAL_TICKS; i++) {
      cache.tick();
      expect(cache.getOrMake(3, 0, 'r')).toBe(others[0]);
    }
    expect(kept(cache)).toBe('lpr');
    pinned.pins--;
    for (let i = 0; i < 3 * CACHE_SWEEP_INTERVAL_TICKS; i++) cache.tick();
    expect(kept(cache)).toBe('l');
  });

  it('keeps records that were read since the last eviction pass', () => {
    const cache = cacheOf(4);
    for (const entry of make(cache, 'abcde')) entry.hot = false;
    cache.getOrMake(0, 0, 'b');
    cache.trim();
    expect(kept(cache)).toBe('bcde');
    make(cache, 'f')[0].hot = false;
    cache.trim();
    // The hand had passed a; b was read, c was not.
    expect(kept(cache)).toBe('bdef');
  });

  it('needs two passes if every record was read', () => {
    const cache = cacheOf(2);
    make(cache, 'abc');
    cache.trim();
    expect(kept(cache)).toBe('abc');
    cache.trim();
    expect(kept(cache)).toBe('bc');
  });

  it('never lets go of what is in use', () => {
    const cache = cacheOf(1);
    for (const entry of make(cache, 'abc')) Object.assign(entry, { hot: false, pins: 1 });
    for (let i = 0; i < 5; i++) cache.trim();
    expect(kept(cache)).toBe('abc');
    cache.get(0, 'b')!.pins = 0;
    cache.trim();
    expect(kept(cache)).toBe('ac');
  });

  it('shrinks to its bound with little scanning while many pinned records are released one by one', () => {
    const cache = cacheOf(10);
    const count = 2000;
    let looks = 0;
    const entries = Array.from({ length: count }, (_, i) => {
      let pins = 1;
      return Object.defineProperty(cache.getOrMake(0, 0, String.fromCharCode(i)), 'pins', {
        get: () => {
          looks++;
          return pins;
        },
        set: (value: number) => {
          pins = value;
        },
      });
    });
    for (const entry of entries) {
      entry.pins = 0;
      cache.trim();
    }
    expect(looks).toBeLessThan(100 * count);
    expect(cache.bytes).toBeLessThanOrEqual(10 * ENTRY_BYTES);
  });

  it('evicts from all databases in turn', () => {
    const cache = cacheOf(2);
    make(cache, 'ab', 3);
    make(cache, 'c', 7);
    for (let i = 0; i < 100; i++) {
      make(cache, String.fromCharCode(0x100 + i), i % 16);
      for (let j = 0; j < 3; j++) cache.trim();
      expect(cache.size).toBeLessThanOrEqual(2);
      expect(cache.bytes).toBe(cache.size * ENTRY_BYTES);
    }
    expect(kept(cache)).toHaveLength(2);
  });

  it('takes no more memory than it counts when its keys came with values that are gone', () => {
    setFlagsFromString('--expose_gc');
    const collect = runInNewContext('gc') as () => void;
    const cache = cacheOf(Number.POSITIVE_INFINITY);
    collect();
    const before = process.memoryUsage().heapUsed;
    for (let i = 0; i < 20_000; i++) {
      const [key] = unpackStrings(packStrings([`session:of-user-${i}`, 'x'.repeat(900)])!)!;
      cache.replace(cache.getOrMake(0, 0, key), null);
    }
    collect();
    expect(process.memoryUsage().heapUsed - before).toBeLessThan(1.5 * cache.bytes);
  });
});

it('frees removed entries while nothing has to be evicted', async () => {
  setFlagsFromString('--expose-gc');
  const cache = cacheOf(10_000);
  make(cache, 'ab');
  cache.pack(1);
  const passThrough = () => {
    const entries = Array.from({ length: 1000 }, (_, i) => cache.getOrMake(0, 0, `job ${i}`));
    for (const entry of entries) cache.remove(entry);
    return entries.map((entry) => new WeakRef(entry));
  };
  const removed = passThrough();
  cache.tick();
  cache.tick();
  await new Promise(setImmediate);
  runInNewContext('gc')();
  expect(removed.filter((one) => one.deref() !== undefined).length).toBeLessThan(10);
  expect(kept(cache)).toContain('b');
});

it('frees removed pages while no page has to be evicted', async () => {
  setFlagsFromString('--expose-gc');
  const cache = cacheOf(10_000);
  const newPage = () => ({ isHot: true, unload: () => {} });
  const passThrough = () => {
    const pages = Array.from({ length: 1000 }, newPage);
    for (const page of pages) cache.pages.add(page, 1);
    for (const page of pages) cache.pages.remove(page);
    return pages.map((page) => new WeakRef(page));
  };
  cache.pages.add(newPage(), 1);
  const removed = passThrough();
  cache.tick();
  await new Promise(setImmediate);
  runInNewContext('gc')();
  expect(removed.filter((one) => one.deref() !== undefined).length).toBeLessThan(10);
  expect(cache.pages.bytes).toBe(1);
});

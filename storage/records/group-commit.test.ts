import { beforeEach, describe, expect, it } from 'vitest';
import { CORRUPT_RECORD, decodeRecord, type KeyRecord } from '../values/record.js';
import { RecordScratchEncoder } from '../values/record-scratch.js';
import { BodyBench } from './bodies.test-support.js';
import { dataKey, nodeMetadataRowKey } from './key-layout.js';
import type { RecordCacheEntry } from './record-cache.js';
import { StoreBench } from './record-store.test-support.js';

let bench: StoreBench;
/** What was handed over, begun, sent and ended, in order. */
let log: string[];

beforeEach(() => {
  bench = new StoreBench();
  log = [];
  const { store } = bench;
  store.attach({
    commitBegins: (seq) => log.push(`begin ${seq}`),
    commitRecord: (entry, bytes) => {
      const { length } = bytes;
      const record = length === 0 ? null : decodeRecord(entry.hash, bench.writers, bytes, 0, length);
      log.push(`${entry.key}=${record === CORRUPT_RECORD ? 'corrupt' : (record?.siblings[0].payload ?? '')}`);
    },
    commitSent: (seq) => log.push(`sent ${seq}`),
    commitEnds: (seq) => log.push(`end ${seq}`),
  });
});

function encoded(entry: RecordCacheEntry, record: KeyRecord): Buffer {
  const scratch = new RecordScratchEncoder(bench.writers);
  return Buffer.from(scratch.encode(record, entry.hash));
}

/** The payload on the disk; null: there is no row. */
function onDisk({ key, hash }: RecordCacheEntry): string | null {
  let found: string | null = 'not answered';
  bench.engine.getMany([dataKey(0, 0, hash, key)], (_error, [row]) => {
    const record = row === undefined ? null : decodeRecord(hash, bench.writers, row, 0, row.length);
    found = record === CORRUPT_RECORD ? 'corrupt' : (record?.siblings[0].payload ?? null);
  });
  bench.settle();
  return found;
}

it('small changes of many large values take several turns', () => {
  const bodies = new BodyBench();
  const keys = Array.from({ length: 80 }, (_, i) => `set ${i}`);
  const records = keys.map((key) => bodies.many(key, 600));
  const entries = keys.map((key) => bodies.pinLoaded(key));
  const { length } = bodies.batches;
  for (const [i, entry] of entries.entries())
    bodies.store.put(entry, bodies.changed(records[i], { new: '' }));
  bodies.store.flush();
  expect(bodies.batches).toHaveLength(length);
  bodies.settle();
  expect(bodies.batches).toHaveLength(length + 1);
});

describe('data beyond the write limit of one turn', () => {
  let a: RecordCacheEntry;
  let b: RecordCacheEntry;
  let c: RecordCacheEntry;

  beforeEach(() => {
    bench.turnBytes = 1;
    [a, b, c] = ['a', 'b', 'c'].map((key) => bench.pinLoaded(key));
    for (const entry of [a, b, c]) bench.store.put(entry, bench.record('1'));
  });

  it('follows in the next turns, and is one commit and one batch all the same', () => {
    bench.store.putRow(nodeMetadataRowKey('fact'), Buffer.from('true'));
    bench.endTurn();
    expect(log).toEqual(['begin 1', 'a=1']);
    bench.endTurn();
    expect(log.slice(2)).toEqual(['b=1']);
    expect([bench.batches.length, bench.store.idle]).toEqual([0, false]);
    bench.endTurn();
    expect(log.slice(3)).toEqual(['c=1', 'sent 1']);
    expect(bench.batches).toEqual([{ rows: 4, sync: false }]);
    bench.settle();
    expect([log.at(-1), bench.store.committedSeq, bench.store.idle]).toEqual(['end 1', 1, true]);
  });

  it('counts towards back-pressure until it is handed to the engine', () => {
    const weights: number[] = [];
    for (let turn = 0; turn < 3; turn++) {
      weights.push(bench.store.gatheringBytes);
      bench.endTurn();
    }
    expect([...weights, bench.store.gatheringBytes]).toEqual([6, 4, 2, 0]);
  });

  it('is handed over as it was when it is put again before its turn; the new record goes with the next commit', () => {
    bench.endTurn();
    bench.store.put(c, bench.record('2', 2));
    bench.store.put(c, bench.record('3', 3));
    expect(log.slice(2)).toEqual(['c=1']);
    expect([bench.seen('c'), c.dirtySeq]).toEqual(['3', 2]);
    bench.endTurn();
    bench.endTurn();
    expect(log.slice(3)).toEqual(['b=1', 'sent 1']);
    bench.answer();
    expect([onDisk(c), c.pins]).toEqual(['3', 1]);
    expect(log.slice(5)).toEqual(['end 1', 'begin 2', 'c=3', 'sent 2', 'end 2']);
  });

  it('takes rows about its records with it, and no others', () => {
    const { store } = bench;
    const told = store.listener.commitRecord;
    store.attach({
      commitRecord: (entry, bytes, base) => {
        told(entry, bytes, base);
        expect(store.putRow(nodeMetadataRowKey(`about ${entry.key}`), Buffer.from('true'))).toBe(
          entry.dirtySeq,
        );
      },
    });
    bench.endTurn();
    expect(store.putRow(nodeMetadataRowKey('other'), Buffer.from('true'))).toBe(2);
    store.put(b, bench.record('2', 2));
    bench.settle();
    expect(bench.batches.map(({ rows }) => rows)).toEqual([6, 3]);
  });

  it('fails as a whole: newer puts stay, and the other keys are read from the disk again', () => {
    bench.endTurn();
    bench.store.put(b, bench.record('2', 2));
    bench.writeFailure = new Error('disk full');
    bench.endTurn();
    bench.writeFailure = null;
    bench.settle();
    expect(['a', 'b', 'c'].map((key) => bench.seen(key))).toEqual([null, '2', null]);
    expect(onDisk(b)).toBe('2');
  });
});

describe('a record that came encoded', () => {
  const AS_IT_CAME = 'as it came';
  let entry: RecordCacheEntry;
  const came = (payload = AS_IT_CAME): Buffer => encoded(entry, bench.record(payload));

  beforeEach(() => {
    entry = bench.pinLoaded('k');
  });

  it('is stored as it came, in the same batch as the others, and not encoded again', () => {
    const other = bench.pinLoaded('other');
    bench.store.put(entry, bench.record('the same'), came());
    bench.store.put(other, bench.record('v'));
    bench.settle();
    expect(log).toEqual(['begin 1', 'k=', 'other=v', 'sent 1', 'end 1']);
    expect(bench.batches).toEqual([{ rows: 2, sync: false }]);
    expect(onDisk(entry)).toBe(AS_IT_CAME);
  });

  it('gets its index rows, and removes those of the previous record', () => {
    for (const record of [bench.record('expires', 1, 5000), bench.record(null, 2)]) {
      bench.store.put(entry, record, encoded(entry, record));
      bench.settle();
    }
    expect(bench.batches.map(({ rows }) => rows)).toEqual([2, 3]);
  });

  it.each([
    ['by one made here', undefined],
    ['by another that came: many of one key are one row more, not many', 'came'],
  ])('is replaced %s in the same commit', (_by, how) => {
    bench.store.put(entry, bench.record('1'), came());
    for (const payload of ['2', '3', '4'])
      bench.store.put(entry, bench.record(payload), how === undefined ? undefined : came());
    bench.settle();
    expect(bench.batches).toEqual([{ rows: 2, sync: false }]);
    expect(onDisk(entry)).toBe('4');
  });

  it('is encoded for the other peers that need it', () => {
    Object.defineProperty(entry, 'needsBytes', { value: true });
    bench.store.put(entry, bench.record('v'), came('v'));
    bench.endTurn();
    expect(log).toEqual(['begin 1', 'k=v', 'sent 1']);
  });

  it('is in memory only once when it is long', () => {
    const long = 'x'.repeat(300_000);
    bench.store.put(entry, bench.record(long), came('y'.repeat(300_000)));
    bench.settle();
    expect(onDisk(entry)).toBe(long);
  });

  it('is dropped by a flush that comes before its write', () => {
    const marked = new StoreBench((_db, record) => (isFlushed ? null : record));
    let isFlushed = false;
    bench = marked;
    entry = bench.pinLoaded('k');
    bench.store.put(entry, bench.record('v'), came());
    isFlushed = true;
    bench.store.readmit(0, 1);
    bench.settle();
    expect(onDisk(entry)).toBe(null);
  });
});

describe('a quiet put', () => {
  let entry: RecordCacheEntry;
  beforeEach(() => {
    entry = bench.pinLoaded('k');
    bench.pinLoaded('other');
    bench.store.quietly(() => bench.store.put(entry, bench.record('1')));
    bench.endTurn();
  });

  it('is seen at once, and begins no commit', () => {
    expect(bench.seen('k')).toBe('1');
    expect(log).toEqual([]);
  });

  it('is written with the next put that has a waiter', () => {
    bench.putNow('other', '2');
    bench.endTurn();
    expect(log).toEqual(['begin 1', 'k=1', 'other=2', 'sent 1']);
  });

  it.each<[string, () => void]>([
    ['when it is hurried', () => bench.store.hurry()],
    ['when somebody waits for it', () => bench.store.whenOver(entry.dirtySeq, () => {})],
    ['when somebody waits for all that was put', () => bench.store.whenSettled(() => {})],
    ['when the disk is sealed', () => bench.store.seal(() => {})],
    [
      'when much has gathered',
      () => bench.store.quietly(() => bench.store.put(entry, bench.record('x'.repeat(2 << 20)))),
    ],
  ])('is written %s', (_when, happens) => {
    happens();
    bench.endTurn();
    expect(log[0]).toBe('begin 1');
  });
});

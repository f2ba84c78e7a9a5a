import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { dataKey } from '../records/key-layout.js';
import { StoreBench } from '../records/record-store.test-support.js';
import { SLOTS } from '../values/index.js';
import { fnv1a } from '../values/writers.js';
import { type KeyHashDigestList, listKeyHashDigests } from './range-list.js';
import { KeyCountAndMerkleRebuilder } from './recount.js';
import { MERKLE_LEAVES_PER_SLOT } from './slot-trees.js';
import { KeyCountsAndMerkleTrees } from './summaries.js';

const KEYS = Array.from({ length: 30 }, (_, i) => `key ${i}`);
const WHOLE = { db: 0, slot: 0, from: 0, to: 0xffffffff };

/** A store with its recounter; everything is in slot 0 of database 0. */
class Bench extends StoreBench {
  readonly errors: Error[] = [];
  readonly recounter = new KeyCountAndMerkleRebuilder(this.store, this.summaries, (error) =>
    this.errors.push(error),
  );

  /** What the records add up to, read one by one. */
  get truth(): unknown {
    const found = new KeyCountsAndMerkleTrees(this.counts.blank(), this.trees.blank());
    for (const key of KEYS) {
      const entry = this.pinLoaded(key);
      found.changed(0, 0, entry.hash, null, entry.record ?? null, key);
      this.store.unpin(entry);
    }
    return said(found);
  }

  get said(): unknown {
    return said(this.summaries);
  }

  /** The bytes of a row. */
  onDisk(key: string): Buffer {
    let found: Buffer | undefined;
    this.engine.getMany([dataKey(0, 0, fnv1a(key), key)], (_, [value]) => {
      found = value;
    });
    this.settle();
    return found!;
  }

  list(max = 1000): KeyHashDigestList {
    let found: KeyHashDigestList | undefined;
    listKeyHashDigests(this.store, this.summaries, WHOLE, max, (_, list) => {
      found = list;
    });
    this.settle();
    return found!;
  }
}

function said({ counts, trees }: KeyCountsAndMerkleTrees): unknown {
  const leaves = Array.from({ length: MERKLE_LEAVES_PER_SLOT }, (_, leaf) => [
    trees.leafA(0, 0, leaf),
    trees.leafB(0, 0, leaf),
  ]);
  return [counts.total(0), counts.withExpiry(0), trees.slotA(0), trees.slotB(0), leaves];
}

type Step = 'turn' | 'answer' | { put: string; hlc: number; dead: boolean };
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ put: fc.constantFrom(...KEYS), hlc: fc.integer({ min: 1, max: 99 }), dead: fc.boolean() }),
  fc.constantFrom('turn' as const, 'answer' as const),
);

describe('a recount', () => {
  it('is exact while writes go on, wherever they come', async () => {
    const run = (before: readonly Step[], during: readonly Step[]): void => {
      const bench = new Bench();
      const play = (steps: readonly Step[]): void => {
        for (const one of steps) {
          if (one === 'turn') bench.endTurn();
          else if (one === 'answer') bench.answer();
          else bench.putNow(one.put, one.dead ? null : 'x', one.hlc);
        }
      };
      for (const key of KEYS) bench.store.unpin(bench.pinLoaded(key));
      play(before);
      // What was known is lost: as after an unclean stop, but with writes of all ages around.
      bench.summaries.cleared(0);
      bench.recounter.tick(1, true);
      play(during);
      bench.settle();
      expect(bench.recounter.known).toBe(true);
      expect(bench.said).toEqual(bench.truth);
    };
    await fc.assert(fc.property(fc.array(step), fc.array(step), run), { numRuns: 300 });
  });

  it('begins anew when a database is cleared meanwhile', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.summaries.cleared(0);
    bench.recounter.tick(1, true);
    bench.summaries.cleared(0);
    bench.settle();
    expect(bench.recounter.known).toBe(false);
    bench.recounter.tick(2, true);
    bench.settle();
    expect(bench.recounter.exact).toBe(true);
    expect(bench.said).toEqual(bench.truth);
  });

  it('waits a limited time for flushed rows to be deleted', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.summaries.cleared(0);
    const knownAfter = (now: number): boolean => {
      bench.recounter.tick(now, false);
      bench.settle();
      return bench.recounter.known;
    };
    expect([1, 9000, 10_001].map(knownAfter)).toEqual([false, false, true]);
    expect(bench.said).toEqual(bench.truth);
    bench.summaries.cleared(0);
    expect([20_000, 29_000, 30_000].map(knownAfter)).toEqual([false, false, true]);
  });

  it('waits until a failed write is over', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.summaries.cleared(0);
    bench.writeFailure = new Error('no room');
    bench.put('key 1', 'lost', 9);
    bench.endTurn();
    bench.answer();
    bench.recounter.tick(1, true);
    bench.settle();
    expect(bench.recounter.known).toBe(false);
    bench.writeFailure = null;
    bench.put('key 2', 'kept', 9);
    bench.settle();
    bench.recounter.tick(2, true);
    bench.settle();
    expect(bench.recounter.known).toBe(true);
    expect(bench.said).toEqual(bench.truth);
  });

  it('that ends early because the database was opened anew is begun again at once, and is no failure', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.summaries.cleared(0);
    bench.recounter.tick(1, true);
    void bench.engine.close();
    bench.settle();
    expect(bench.recounter.known).toBe(false);
    void bench.engine.open();
    bench.recounter.tick(2, true);
    bench.settle();
    expect([bench.recounter.known, bench.errors]).toEqual([true, []]);
    expect(bench.said).toEqual(bench.truth);
  });

  it('that fails at the start leaves every slot in doubt, until the next one ends', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    const told: number[] = [];
    bench.recounter.start(undefined);
    bench.recounter.whenCounted(() => told.push(bench.recounter.miscountedIn(0).length));
    void bench.engine.close();
    bench.settle();
    void bench.engine.open();
    bench.recounter.tick(2, true);
    bench.settle();
    expect([...told, bench.recounter.miscountedIn(0).length]).toEqual([SLOTS, 0]);
  });

  it('is not needed after a clean stop', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x', 3, key === 'key 7' ? 5 : 0);
    bench.settle();
    expect(bench.recounter.exact).toBe(true);
    const next = new Bench();
    next.recounter.start(bench.summaries.save());
    expect(next.said).toEqual(bench.said);
    expect(next.recounter.exact).toBe(true);
  });
});

describe('the filter of keys', () => {
  type Event = 'turn' | 'answer' | 'evict' | 'recount' | 'fail' | 'heal' | { put: string; gone: boolean };
  const event: fc.Arbitrary<Event> = fc.oneof(
    fc.record({ put: fc.constantFrom(...KEYS), gone: fc.boolean() }),
    fc.constantFrom<Event>('turn', 'answer', 'evict', 'recount', 'fail', 'heal'),
  );

  class FilterBench extends Bench {
    private hlc = 1;
    private tries = 1;

    play(one: Event): void {
      if (one === 'turn') this.endTurn();
      else if (one === 'answer') this.answer();
      else if (one === 'evict') this.evict();
      else if (one === 'fail') this.writeFailure = new Error('no room');
      else if (one === 'heal') this.writeFailure = null;
      else if (one === 'recount') {
        this.summaries.cleared(0);
        this.recounter.tick(this.tries++, true);
      } else this.change(one.put, one.gone);
    }

    /** Keys with a row, and those that a read finds. */
    get there(): readonly [string[], string[]] {
      this.writeFailure = null;
      this.store.probe();
      this.settle();
      this.evict();
      return [
        KEYS.filter((key) => this.onDisk(key) !== undefined),
        KEYS.filter((key) => this.read(key) !== null),
      ];
    }

    private change(key: string, gone: boolean): void {
      const entry = this.store.pin(0, 0, key);
      const loaded = (): void => {
        if (entry.record !== undefined) this.store.put(entry, gone ? null : this.record('x', this.hlc++));
        this.store.unpin(entry);
      };
      if (entry.record === undefined) this.store.load(entry, { loaded });
      else loaded();
    }
  }

  it('never reports a stored key as missing, after any eviction, recount or failed write', async () => {
    const run = (events: readonly Event[]): void => {
      const bench = new FilterBench();
      bench.recounter.start(undefined);
      for (const one of events) bench.play(one);
      const [rows, found] = bench.there;
      expect(found).toEqual(rows);
    };
    await fc.assert(fc.property(fc.array(event, { maxLength: 60 }), run), { numRuns: 500 });
  });

  it('avoids disk reads, also after a kill and after a clean stop', () => {
    const first = new FilterBench();
    first.recounter.start(undefined);
    first.settle();
    first.put('key 1', 'x');
    first.settle();
    expect(first.reads).toEqual([]);
    first.store.sync(() => {});
    first.store.seal(() => {});
    first.settle();
    const disk = first.diskAfterPowerLoss();
    for (const saved of [undefined, first.summaries.save()]) {
      const next = new FilterBench(undefined, disk);
      next.recounter.start(saved);
      next.settle();
      expect([next.read('key 2'), next.reads]).toEqual([null, []]);
      expect(next.there).toEqual([['key 1'], ['key 1']]);
    }
  });

  it('is given up when a row is found whose key is damaged', () => {
    const first = new FilterBench();
    for (const key of KEYS) first.put(key, 'x');
    const batch = first.engine.batch();
    batch.put(dataKey(0, 0, fnv1a('key 1'), 'kez 1'), Buffer.from('rubbish'));
    batch.write(true, () => {});
    first.settle();
    const next = new FilterBench(undefined, first.diskAfterPowerLoss());
    next.recounter.start(undefined);
    next.settle();
    next.read('key 99');
    expect(next.reads).toEqual([1]);
  });
});

describe('a flush', () => {
  /** Database 0 can be flushed up to a mark, as a node does it. */
  class FlushBench extends Bench {
    constructor(private readonly flushed = { mark: 0 }) {
      super((_db, record) => (record.siblings[0].hlc > flushed.mark ? record : null));
    }

    flush(mark: number): void {
      this.flushed.mark = Math.max(mark, this.flushed.mark);
      this.store.readmit(0, this.flushed.mark);
    }

    /** Once it is loaded, if need be. */
    putLater(key: string, hlc: number): void {
      const entry = this.store.pin(0, 0, key);
      const loaded = (): void => {
        if (hlc > this.flushed.mark) this.store.put(entry, this.record('x', hlc));
        this.store.unpin(entry);
      };
      if (entry.record !== undefined) loaded();
      else this.store.load(entry, { loaded });
    }
  }

  it('of one database keeps the counts and running recounts of the others', () => {
    const bench = new Bench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.trees.add(0, 0, 5, 123, 456);
    bench.recounter.tick(1, true);
    bench.summaries.cleared(1);
    bench.settle();
    expect(bench.said).toEqual(bench.truth);
  });

  it('of an empty database leaves nothing to be counted', () => {
    const bench = new Bench();
    bench.put('before the start', 'v');
    bench.settle();
    bench.recounter.start({ counts: bench.counts.save(), trees: bench.trees.save(), keys: Buffer.alloc(0) });
    bench.put('key 1', 'x');
    bench.store.readmit(1, 9);
    expect(bench.recounter.known).toBe(true);
    bench.store.readmit(0, 9);
    expect(bench.recounter.known).toBe(false);
  });

  // Every flush had everything counted again, and ended the count that was under way: nothing was ever
  // repaired or moved.
  it('leaves nothing to be counted once the disk was read, however often it comes', () => {
    const bench = new FlushBench();
    bench.recounter.start(undefined);
    for (let hlc = 10; hlc < 100; hlc += 10) {
      for (const key of KEYS) bench.put(key, 'x', hlc);
      bench.settle();
      bench.evict();
      // Written while the flush was on its way.
      bench.put('key 3', 'x', hlc + 2);
      bench.flush(hlc + 1);
      expect(bench.recounter.known).toBe(true);
      expect(bench.said).toEqual(bench.truth);
    }
    expect(bench.recounter.counters.recounts).toBe(1);
    // It is not in the cache any more when the flush comes.
    bench.put('key 4', 'x', 200);
    bench.settle();
    bench.evict();
    bench.flush(199);
    expect(bench.recounter.known).toBe(false);
  });

  it('cancels a pending or running recount of its database', () => {
    const bench = new FlushBench();
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.recounter.start(undefined);
    bench.flush(1);
    bench.settle();
    bench.recounter.tick(1, true);
    expect(bench.recounter.known).toBe(false);
    bench.flush(2);
    expect(bench.recounter.known).toBe(true);
    bench.settle();
    expect([bench.recounter.known, bench.said]).toEqual([true, bench.truth]);
  });

  it('is followed by a recount if damage is found afterwards', () => {
    const bench = new FlushBench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.evict();
    bench.damage('key 3');
    bench.flush(1);
    expect(bench.recounter.known).toBe(true);
    bench.read('key 3');
    bench.put('key 3', 'x', 2);
    bench.recounter.tick(1, true);
    bench.settle();
    expect(bench.said).toEqual(bench.truth);
  });

  it('is followed by a recount if the outcome of a failed write is unknown', () => {
    const bench = new FlushBench();
    bench.recounter.start(undefined);
    bench.put('key 1', 'x');
    bench.settle();
    bench.writeFailure = new Error('no room');
    bench.putNow('key 1', 'y', 2);
    bench.endTurn();
    bench.answer();
    bench.flush(3);
    expect(bench.recounter.known).toBe(false);
  });

  it('never makes the counts omit later keys, in any order of events', async () => {
    type Happening = (bench: FlushBench, hlc: number, key: string) => void;
    const put: Happening = (bench, hlc, key) => bench.putLater(key, hlc);
    const answer: Happening = (bench) => bench.answer();
    const endTurn: Happening = (bench) => bench.endTurn();
    const happening = fc.constantFrom<Happening[]>(
      ...[put, put, put, endTurn, endTurn, answer, answer],
      (bench, hlc) => bench.flush(hlc),
      (bench) => bench.evict(),
      (bench) => bench.recounter.tick(1, true),
      (bench) => {
        bench.writeFailure = bench.writeFailure === null ? new Error('no room') : null;
      },
    );
    const step = fc.tuple(happening, fc.integer({ min: 1, max: 9 }), fc.constantFrom(...KEYS.slice(0, 3)));
    let known = 0;
    const run = (steps: readonly [Happening, number, string][]): void => {
      const bench = new FlushBench();
      bench.put('key 0', 'x', 5);
      bench.settle();
      bench.evict();
      bench.recounter.start(undefined);
      for (const [happen, hlc, key] of steps) happen(bench, hlc, key);
      bench.writeFailure = null;
      bench.settle();
      bench.putLater('key 1', 10);
      bench.settle();
      if (bench.recounter.known) {
        known++;
        expect(bench.said).toEqual(bench.truth);
      }
      bench.recounter.tick(2, true);
      bench.settle();
      expect(bench.recounter.known).toBe(true);
      expect(bench.said).toEqual(bench.truth);
    };
    await fc.assert(fc.property(fc.array(step, { maxLength: 30 }), run), { numRuns: 500 });
    expect(known).toBeGreaterThan(50);
  });
});

describe('a damaged record', () => {
  it('gets a unique hash in the Merkle trees, so that they differ from the other replicas', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    const healthy = bench.said;
    bench.evict();
    bench.damage('key 3');
    bench.read('key 3');
    expect(bench.said).toEqual(healthy);
    bench.recounter.tick(1, true);
    bench.settle();
    expect(bench.trees.slotA(0)).not.toBe((healthy as number[])[2]);
    // Another replica's copy takes its place.
    bench.put('key 3', 'x');
    bench.settle();
    bench.recounter.tick(2, true);
    bench.settle();
    expect((bench.said as unknown[]).slice(2)).toEqual((healthy as unknown[]).slice(2));
  });

  it('leaves no bytes in the count once it is replaced and a measure is asked for', () => {
    const bench = new Bench();
    const { counts } = bench.recounter.summaries;
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x'.repeat(100));
    bench.settle();
    const healthy = counts.bytes;
    bench.evict();
    bench.damage('key 3');
    bench.read('key 3');
    bench.put('key 3', 'y'.repeat(100), 2);
    const tick = () => {
      for (const now of [1, 2]) {
        bench.recounter.tick(now, true);
        bench.settle();
      }
    };
    tick();
    expect([counts.bytes, bench.recounter.counters.recounts]).toEqual([healthy + 100, 1]);
    counts.measureIfInDoubt();
    tick();
    expect([counts.bytes, counts.isMeasured, counts.mayBeTooHigh]).toEqual([healthy, true, false]);
  });

  it('that was overwritten before its leaf is summed again does not count twice', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    const healthy = bench.said as unknown[];
    bench.evict();
    bench.damage('key 3');
    bench.read('key 3');
    bench.put('key 3', 'x');
    bench.recounter.tick(1, true);
    bench.settle();
    expect((bench.said as unknown[]).slice(2)).toEqual(healthy.slice(2));
  });
});

it('a damaged record that is read again and again has its leaf summed once', () => {
  const bench = new Bench();
  bench.recounter.start(undefined);
  for (const key of KEYS) bench.put(key, 'x');
  bench.settle();
  bench.evict();
  bench.damage('key 3');
  for (let i = 0; i < 5; i++) {
    bench.read('key 3');
    bench.recounter.tick(i, true);
    bench.settle();
  }
  expect(bench.recounter.counters.leaves).toBe(1);
});

describe('an intact record that was misread as damaged', () => {
  it('does not count twice once another takes its place', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.evict();
    const sound = bench.onDisk('key 3');
    bench.damage('key 3');
    const entry = bench.pinLoaded('key 3');
    bench.damage('key 3', sound);
    bench.recounter.tick(1, true);
    bench.settle();
    bench.store.put(entry, bench.record('y', 2));
    bench.settle();
    bench.recounter.tick(2, true);
    bench.settle();
    expect((bench.said as unknown[]).slice(2)).toEqual((bench.truth as unknown[]).slice(2));
  });
});

describe('a record that could not be written, nor read after that', () => {
  it('is summed as it is on the disk once that can be read', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.writeFailure = new Error('no room');
    bench.readFailure = new Error('no answer');
    bench.put('key 3', 'y', 2);
    bench.settle();
    bench.writeFailure = null;
    bench.readFailure = null;
    bench.put('key 4', 'y', 2);
    bench.settle();
    bench.recounter.tick(1, true);
    bench.settle();
    expect((bench.said as unknown[]).slice(2)).toEqual((bench.truth as unknown[]).slice(2));
  });
});

describe('two concurrent corrections of the Merkle trees', () => {
  it('take effect only once', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.evict();
    bench.damage('key 3');
    bench.read('key 3');
    bench.put('key 3', 'x');
    bench.recounter.tick(1, true);
    bench.list();
    bench.recounter.tick(2, true);
    bench.settle();
    expect(bench.recounter.exact).toBe(true);
    expect((bench.said as unknown[]).slice(2)).toEqual((bench.truth as unknown[]).slice(2));
  });

  it('restart a full recount that is under way', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.trees.add(0, 0, 5, 123, 456);
    bench.summaries.cleared(1);
    bench.recounter.tick(1, true);
    bench.list();
    bench.recounter.tick(2, true);
    bench.settle();
    expect(bench.recounter.known).toBe(true);
    expect(bench.said).toEqual(bench.truth);
  });
});

describe('a list of a range', () => {
  it('comes in pages that lose nothing, with what is not on the disk yet', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS.slice(0, 20)) bench.put(key, 'x');
    bench.settle();
    for (const key of KEYS.slice(15)) bench.putNow(key, 'newer', 2);
    const all = bench.list();
    expect([...all.hashes]).toEqual(KEYS.map((key) => fnv1a(key)).sort((a, b) => a - b));
    expect(all.end).toBe(0xffffffff);
    const page = bench.list(7);
    expect(page.hashes.length).toBeGreaterThanOrEqual(7);
    expect(page.hashes.at(-1)).toBeLessThanOrEqual(page.end);
    expect([...page.hashes]).toEqual(all.hashes.filter((hash) => hash <= page.end));
  });

  it('corrects wrong sums of that range in the Merkle trees', () => {
    const bench = new Bench();
    bench.recounter.start(undefined);
    for (const key of KEYS) bench.put(key, 'x');
    bench.settle();
    bench.trees.add(0, 0, 5, 123, 456);
    bench.list();
    expect(bench.said).toEqual(bench.truth);
  });
});

it('a flush leaves the records of a commit that spans turns in that commit, whose summaries count them', () => {
  let isFlushed = false;
  const bench = new StoreBench((_, record) => (isFlushed ? null : record));
  bench.turnBytes = 1;
  const entries = ['a', 'b', 'c'].map((key) => bench.pinLoaded(key));
  for (const entry of entries) bench.store.put(entry, bench.record('v'));
  bench.endTurn();
  isFlushed = true;
  bench.store.readmit(0, 9);
  bench.settle();
  expect(bench.rowsIn({ from: Buffer.from('d'), to: Buffer.from('e') })).toHaveLength(3);
});

it('saved summaries without a key filter get one, and need no recount when a new database is flushed', () => {
  const bench = new StoreBench();
  const recounter = new KeyCountAndMerkleRebuilder(bench.store, bench.summaries, () => {});
  recounter.start(bench.summaries.save());
  expect(bench.store.uncached.isVoid(2, 0)).toBe(true);
  bench.settle();
  expect(bench.store.uncached.lacks(1)).toBe(true);
});

import { isCorruption, type StorageEngine } from '../engine/index.js';
import { CORRUPT, decodeRecord, headOf, type KeyRecord, UnreadablePage } from '../values/index.js';
import { type Bodies, unreadBodies } from './bodies.js';
import { dataKey } from './key-layout.js';
import type { LoadWaiter, RecordEntry } from './record-cache.js';

/** Bounds what one multi-get reads; the rest goes with the next. */
const MAX_LOADS_PER_BATCH = 512;

/** The record store, as its reads know it. */
export interface LoadHost {
  readonly counters: { loads: number; loadBatches: number; loadsInVain: number };
  /** There is more to do at the end of this turn. */
  plan(): void;
  /** Some reads have ended, and nothing waits to be read. */
  rests(): void;
  /** What is left of a record when what was flushed is taken out. */
  admit(db: number, record: KeyRecord): KeyRecord | null;
  /** This is what the disk has of the entry, which has no record yet. */
  install(entry: RecordEntry, record: KeyRecord | null | typeof CORRUPT, value: Buffer | undefined): void;
  /** The engine cannot read the entry's row, since that is damaged. */
  corrupt(entry: RecordEntry): void;
  unpin(entry: RecordEntry): void;
}

/** Reads records from the disk: what is missed in one turn is one multi-get. Of large collections the root and the journal follow. */
export class RecordLoads {
  private misses: RecordEntry[] = [];
  private isReading = false;
  private bodies = 0;

  constructor(
    private readonly engine: StorageEngine,
    private readonly stored: Bodies,
    private readonly host: LoadHost,
  ) {}

  /** Nothing is being read. */
  get idle(): boolean {
    return !this.isReading && this.bodies === 0;
  }

  /** See `RecordStore.load`. */
  load(entry: RecordEntry, waiter: LoadWaiter): void {
    if (entry.waiters !== null) {
      entry.waiters.push(waiter);
      return;
    }
    entry.waiters = [waiter];
    entry.pins++;
    this.misses.push(entry);
    this.host.plan();
  }

  /** The end of a turn. */
  flush(): void {
    if (this.isReading || this.misses.length === 0) return;
    const entries = this.misses.splice(0, MAX_LOADS_PER_BATCH);
    this.isReading = true;
    this.host.counters.loads += entries.length;
    this.host.counters.loadBatches++;
    this.readAll(entries, () => {
      this.isReading = false;
      if (this.misses.length > 0) this.host.plan();
      else this.host.rests();
    });
  }

  private readAll(entries: readonly RecordEntry[], done: () => void): void {
    const keys = entries.map((entry) => dataKey(entry.slot, entry.db, entry.hash, entry.key));
    this.engine.getMany(keys, (error, values) => {
      if (error !== null && isCorruption(error) && entries.length > 1) {
        // One of them is damaged: the others shall not suffer for it.
        const half = entries.length >> 1;
        return this.readAll(entries.slice(0, half), () => this.readAll(entries.slice(half), done));
      }
      for (let i = 0; i < entries.length; i++) this.end(entries[i], error, error ? undefined : values[i]);
      done();
    });
  }

  private end(entry: RecordEntry, error: Error | null, value: Buffer | undefined): void {
    // A put may have come while the disk was read (an apply over a corrupt record): it is the newer truth.
    if (entry.record === undefined) {
      if (error !== null) this.failed(entry, error);
      else {
        const { writers } = this.stored;
        if (value === undefined) this.host.counters.loadsInVain++;
        const record =
          value === undefined ? null : decodeRecord(entry.hash, writers, value, 0, value.length, true);
        if (record !== null && record !== CORRUPT && headOf(record) !== undefined)
          return this.readBody(entry, record, value!);
        this.host.install(entry, record, value);
      }
    }
    this.loaded(entry);
  }

  private readBody(entry: RecordEntry, record: KeyRecord, value: Buffer): void {
    if (this.host.admit(entry.db, record) === null) {
      // It was flushed: nobody needs to know what there was.
      entry.body = unreadBodies(record, this.stored.writers);
      this.host.install(entry, null, undefined);
      return this.loaded(entry);
    }
    this.bodies++;
    this.stored.read(entry, record, (error, whole, body) => {
      this.bodies--;
      if (entry.record === undefined) {
        // What is missing here the others have.
        entry.body = body;
        if (error !== null) this.failed(entry, error);
        else this.installLarge(entry, whole ?? CORRUPT, value);
      }
      this.loaded(entry);
      this.host.rests();
    });
  }

  /** Taking out what was flushed may read pages. */
  private installLarge(entry: RecordEntry, record: KeyRecord | typeof CORRUPT, value: Buffer): void {
    try {
      this.host.install(entry, record, value);
    } catch (error) {
      if (!(error instanceof UnreadablePage)) throw error;
      if (error.isDamage) this.host.install(entry, CORRUPT, value);
      else entry.loadError = error;
    }
  }

  private failed(entry: RecordEntry, error: Error): void {
    if (isCorruption(error)) this.host.corrupt(entry);
    else entry.loadError = error;
  }

  private loaded(entry: RecordEntry): void {
    const waiters = entry.waiters ?? [];
    entry.waiters = null;
    for (const waiter of waiters) waiter.loaded(entry);
    entry.loadError = null;
    this.host.unpin(entry);
  }
}

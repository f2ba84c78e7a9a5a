import { type EngineIterator, type Entry, type Range, STEP_BYTES, type Stepped, sizeOf } from './engine.js';
import type { RocksBinding } from './rocksdb-binding.js';

export const CLOSED = 'the database is closed';
/** The binding takes a seek that has failed for one behind the last row. A walk that seeks always has a row behind it. */
const SEEK_FAILED = 'IO error: a table cannot be read';

const EMPTY = Buffer.alloc(0);

/** The engine, as its iterators know it. */
export interface IteratorHost {
  /** A step has failed. */
  failed(error: Error): void;
  /** It waits for them to be closed. */
  isClosing(): boolean;
  /** One is closed. */
  leave(): void;
}

/** Walks a snapshot of RocksDB, until the engine is about to close: a long walk shall not hold that up. */
export class RocksIterator implements EngineIterator {
  private ready: Entry[] = [];
  private readyBytes = 0;
  private finished = false;
  private closed = false;
  private isStepping = false;
  /** It has sought, and found no row yet. */
  private isSeeking = false;
  /** Who waits for the snapshot to be released; null: it is released. */
  private whenEnded: (() => void)[] | null = [];

  constructor(
    private readonly rocks: RocksBinding,
    private readonly context: unknown,
    private readonly range: Range,
    private readonly host: IteratorHost,
  ) {}

  next(max: number, done: Stepped): void {
    if (this.closed || this.host.isClosing()) {
      this.abandon();
      return void process.nextTick(done, new Error(CLOSED), [], false);
    }
    if (this.ready.length >= max || this.readyBytes >= STEP_BYTES || this.finished) {
      const entries = this.take(max);
      process.nextTick(done, null, entries, this.finished && this.ready.length === 0);
      return;
    }
    this.isStepping = true;
    this.rocks.iterator_next(this.context, (failure, pairs, finished) => {
      this.isStepping = false;
      const error = failure ?? (this.isSeeking && !pairs?.length ? new Error(SEEK_FAILED) : null);
      this.isSeeking = false;
      if (error) {
        if (this.host.isClosing()) this.abandon();
        this.host.failed(error);
        return done(error, [], false);
      }
      this.finished = finished;
      this.add(pairs ?? []);
      this.next(max, done);
    });
  }

  seek(key: Buffer): void {
    if (this.closed) return;
    this.ready = [];
    this.readyBytes = 0;
    this.finished = false;
    this.isSeeking = true;
    this.rocks.iterator_seek(this.context, key);
  }

  /** The binding gives pairs back to front, to be popped. */
  private add(pairs: readonly Buffer[]): void {
    const { keysOnly, seeks, to } = this.range;
    const isPastEnd = seeks === true && pairs.length > 0 && pairs[1].compare(to) >= 0;
    this.finished ||= isPastEnd;
    for (let i = pairs.length - 1; i > 0; i -= 2) {
      if (isPastEnd && pairs[i].compare(to) >= 0) return;
      const entry = { key: pairs[i], value: keysOnly ? EMPTY : pairs[i - 1] };
      this.ready.push(entry);
      this.readyBytes += sizeOf(entry);
    }
  }

  /** One trip to the database brings few bytes, or one long value: what is ready is not much more than a step. */
  private take(max: number): Entry[] {
    const entries = this.ready.splice(0, max);
    for (const entry of entries) this.readyBytes -= sizeOf(entry);
    return entries;
  }

  /** The engine is about to close, and cannot wait for a walk that rests. A step under way comes back here. */
  abandon(): void {
    if (!this.isStepping) this.close(() => {});
  }

  close(done: () => void): void {
    if (this.whenEnded === null) return void process.nextTick(done);
    this.whenEnded.push(done);
    if (this.closed) return;
    this.closed = true;
    this.rocks.iterator_end(this.context, () => {
      const waiting = this.whenEnded!;
      this.whenEnded = null;
      this.host.leave();
      for (const run of waiting) run();
    });
  }
}

/** An iterator asked for while the database is being opened again. Its snapshot is taken as soon as that is done. */
export class HeldIterator implements EngineIterator {
  private real: EngineIterator | undefined;

  constructor(
    private readonly whenOpen: (run: () => void) => void,
    private readonly make: () => EngineIterator,
  ) {
    this.withReal(() => {});
  }

  next(max: number, done: Stepped): void {
    this.withReal((real) => real.next(max, done));
  }

  seek(key: Buffer): void {
    this.withReal((real) => real.seek(key));
  }

  close(done: () => void): void {
    this.withReal((real) => real.close(done));
  }

  private withReal(run: (real: EngineIterator) => void): void {
    // Once it walks, it is treated like any other when the database is opened again another time.
    if (this.real !== undefined) return run(this.real);
    this.whenOpen(() => {
      this.real ??= this.make();
      run(this.real);
    });
  }
}

/** What a closed database walks. */
export class ClosedIterator implements EngineIterator {
  next(_max: number, done: Stepped): void {
    process.nextTick(done, new Error(CLOSED), [], false);
  }

  seek(): void {}

  close(done: () => void): void {
    process.nextTick(done);
  }
}

import { type EngineIterator, type Entry, type Range, STEP_BYTES, type Stepped, sizeOf } from './engine.js';
import type { LogClock } from './log-clock.js';
import { type NamedRow, placeOf } from './row-index.js';

const EMPTY = Buffer.alloc(0);

/** Walks a database together with the rows that are on their way to it. */
export class MergedIterator implements EngineIterator {
  /** The entries that the database has given and the walk has yet to pass, the next one last. */
  private stored: Entry[] = [];
  private at = 0;
  private finished = false;

  /** `rows` are in the order of the walk. */
  constructor(
    private readonly inner: EngineIterator,
    private readonly rows: readonly NamedRow[],
    private readonly range: Range,
    private readonly clock: LogClock,
  ) {}

  next(max: number, done: Stepped): void {
    if (this.stored.length > 0 || this.finished) return this.clock.defer(() => this.give(max, done));
    this.inner.next(max, (error, entries, finished) => {
      if (error !== null) return done(error, [], false);
      this.finished = finished;
      this.stored = entries.toReversed();
      this.give(max, done);
    });
  }

  seek(key: Buffer): void {
    this.at = placeOf(this.rows, key.latin1Slice());
    this.stored = [];
    this.finished = false;
    this.inner.seek(key);
  }

  close(done: () => void): void {
    this.inner.close(done);
  }

  private give(max: number, done: Stepped): void {
    const entries: Entry[] = [];
    for (let bytes = 0; this.hasNext && entries.length < max && bytes < STEP_BYTES; ) {
      const entry = this.take();
      if (entry === undefined) continue;
      entries.push(entry);
      bytes += sizeOf(entry);
    }
    // All that came may have been deleted.
    if (entries.length === 0 && !this.finished) this.next(max, done);
    else done(null, entries, this.finished && !this.hasNext);
  }

  /** Whether the next key is known without asking the database. */
  private get hasNext(): boolean {
    return this.stored.length > 0 || (this.finished && this.at < this.rows.length);
  }

  /** Passes the next key; undefined: it is deleted. */
  private take(): Entry | undefined {
    const { stored, rows, range } = this;
    if (this.at === rows.length) return stored.pop();
    const [name, row] = rows[this.at];
    const storedName = stored.at(-1)?.key.latin1Slice();
    if (storedName === name) stored.pop();
    else if (storedName !== undefined && (range.reverse ? storedName > name : storedName < name))
      return stored.pop();
    this.at++;
    const { key, value } = row;
    return value && { key, value: range.keysOnly ? EMPTY : value };
  }
}

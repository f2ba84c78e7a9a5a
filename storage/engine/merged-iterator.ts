import type { NamedRow } from './backlog.js';
import { type EngineIterator, type Entry, type Range, STEP_BYTES, type Stepped, sizeOf } from './engine.js';
import type { LogClock } from './log-clock.js';
import type { LoggedRow } from './log-frame.js';

const EMPTY = Buffer.alloc(0);

/** Walks a database together with the rows that are on their way to it. */
export class MergedIterator implements EngineIterator {
  private ready: Entry[] = [];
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
    if (this.ready.length > 0 || this.finished) return this.clock.defer(() => this.give(max, done));
    this.inner.next(max, (error, entries, finished) => {
      if (error !== null) return done(error, [], false);
      this.finished = finished;
      for (const entry of entries) this.add(entry);
      while (finished && this.at < this.rows.length) this.addRow(this.rows[this.at++][1]);
      // All that came may have been deleted.
      if (this.ready.length === 0 && !finished) this.next(max, done);
      else this.give(max, done);
    });
  }

  seek(key: Buffer): void {
    const name = key.latin1Slice();
    const at = this.rows.findIndex(([other]) => other >= name);
    this.at = at < 0 ? this.rows.length : at;
    this.ready = [];
    this.finished = false;
    this.inner.seek(key);
  }

  close(done: () => void): void {
    this.inner.close(done);
  }

  private give(max: number, done: Stepped): void {
    let count = 0;
    for (let bytes = 0; count < this.ready.length && count < max && bytes < STEP_BYTES; count++)
      bytes += sizeOf(this.ready[count]);
    const entries = this.ready.splice(0, count);
    done(null, entries, this.finished && this.ready.length === 0);
  }

  /** After the rows that come before it, unless one of them takes its place. */
  private add(entry: Entry): void {
    const name = entry.key.latin1Slice();
    while (this.at < this.rows.length && this.isBefore(this.rows[this.at][0], name))
      this.addRow(this.rows[this.at++][1]);
    if (this.rows[this.at]?.[0] === name) this.addRow(this.rows[this.at++][1]);
    else this.ready.push(entry);
  }

  private isBefore(a: string, b: string): boolean {
    return this.range.reverse ? a > b : a < b;
  }

  private addRow({ key, value }: LoggedRow): void {
    if (value !== undefined) this.ready.push({ key, value: this.range.keysOnly ? EMPTY : value });
  }
}

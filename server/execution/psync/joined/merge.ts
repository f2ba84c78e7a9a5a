import type { CommandBuffer } from '../../../protocol/formats/index.js';
import type { Flush, Unit, Write } from './units.js';

/** A leader's clock counts as wrong if it differs by more than so many seconds from those of most shards. */
const DRIFT_SECONDS = 10;

export interface MergedShard {
  readonly next: Unit | undefined;
  readonly clockSecond: number;
  /** The flush marks behind the last unit that was passed. */
  marks: readonly number[];
  pass(): void;
}

/** Thrown if the joined stream cannot express a change of a shard. */
export class CannotJoin extends Error {}

/** Where the shards' snapshots were taken. No shard passes its offset. */
export interface Cut {
  readonly offsets: readonly number[];
  /** Whether the shards go there even if that mixes two seconds. */
  readonly isForced: boolean;
}

/**
 * Joins the units of several shards into one stream.
 *
 * Promise: each shard's units keep their order, and stay whole. Where a time stands outside a transaction,
 * each shard is as it was when its leader's clock reached that second.
 */
export class Merge {
  /** The highest database that a flush has selected. */
  flushedDb = 0;
  private selected = -1;
  /** The shards whose last time was wrong. They neither wait for the others, nor hold them up. */
  private readonly astray = new WeakSet<MergedShard>();

  constructor(
    /** The marks of the flushes that have been sent. */
    public marks: readonly number[],
    public second: number,
    /** The seconds before this one may have writes of another second. */
    public doubtedUntil: number,
  ) {}

  /** Passes on all that need not wait for another shard. */
  run(shards: readonly MergedShard[], out: CommandBuffer, cut?: Cut): void {
    const usual = shards.map(({ clockSecond }) => clockSecond).sort((a, b) => a - b)[shards.length >> 1];
    for (;;) {
      const waiting = shards.map((shard, i) =>
        this.drain(shard, i === shards.length - 1, out, usual, cut, i),
      );
      const timely = waiting.filter((_, i) => !this.astray.has(shards[i]));
      if (timely.includes(undefined)) return;
      const units = timely as Unit[];
      // All shards are astray if all clocks were set back.
      const next = units.length > 0 ? Math.min(...units.map(({ second }) => second!)) : usual;
      if (next === this.second) return;
      if (next < this.second) this.doubtedUntil = next;
      const isExact = units.length === shards.length && units.every(({ isTransaction }) => !isTransaction);
      const isHalfFlushed = shards.some(({ marks }) => marks.some((mark, db) => mark < this.marks[db]));
      this.stamp(out, next, !isExact || isHalfFlushed || this.second < this.doubtedUntil);
    }
  }

  /** Prepares the stream for a replica that begins here. */
  begin(out: CommandBuffer): void {
    this.selected = -1;
    this.stamp(out, this.second, false);
  }

  /** Returns the unit of a later second at which the shard waits, if that is what stops it. */
  private drain(
    shard: MergedShard,
    isLast: boolean,
    out: CommandBuffer,
    usual: number,
    cut: Cut | undefined,
    index: number,
  ): Unit | undefined {
    const end = cut?.offsets[index] ?? Infinity;
    for (let unit = shard.next; unit !== undefined && unit.offset <= end; unit = shard.next) {
      if (unit.second !== undefined && this.waitsAt(unit.second, shard, usual)) {
        if (!cut?.isForced || this.second === 0) return unit;
        this.doubt(unit.second);
      }
      this.write(unit, shard, isLast, out);
      shard.pass();
    }
    return undefined;
  }

  private waitsAt(second: number, shard: MergedShard, usual: number): boolean {
    const drift = Math.max(second - usual, this.second - second, Math.abs(shard.clockSecond - usual));
    if (drift > DRIFT_SECONDS) {
      this.astray.add(shard);
      this.doubt(this.second + 1);
      return false;
    }
    if (this.astray.delete(shard)) this.doubt(second);
    return second > this.second;
  }

  private doubt(until: number): void {
    this.doubtedUntil = Math.max(this.doubtedUntil, until);
  }

  /** A continuous backup refuses to restore the seconds that end within a transaction. */
  private stamp(out: CommandBuffer, second: number, isDoubted: boolean): void {
    this.second = second;
    if (isDoubted) out.add(['MULTI']);
    out.add(['PING', String(1000 * second)]);
    if (isDoubted) out.add(['EXEC']);
  }

  private write({ changes }: Unit, shard: MergedShard, isLast: boolean, out: CommandBuffer): void {
    if (changes.length > 1) out.add(['MULTI']);
    for (const change of changes) {
      if ('marks' in change) this.flush(change, shard, out);
      else if (this.counts(change, shard, isLast)) {
        this.select(change.db, out);
        out.write(change.text);
      }
    }
    if (changes.length > 1) out.add(['EXEC']);
  }

  /**
   * Every shard sends the libraries, so only one's count. A write does not if another shard has brought
   * the flush that will void it. If the flush spares it, the shard sends it again behind that flush.
   */
  private counts({ db, isDefinition }: Write, shard: MergedShard, isLast: boolean): boolean {
    return isDefinition ? isLast : shard.marks[db] >= this.marks[db];
  }

  /** No command empties one shard. So the first shard to bring a flush has it sent for all. */
  private flush({ db, marks }: Flush, shard: MergedShard, out: CommandBuffer): void {
    const flushed = db === 'all' ? [...marks.keys()] : [db];
    // A successor may repeat a flush, and the writes behind it.
    if (flushed.some((one) => marks[one] <= shard.marks[one]))
      throw new CannotJoin('a shard has repeated a flush');
    const raise = (old: readonly number[]): number[] =>
      old.map((mark, one) => (flushed.includes(one) ? Math.max(mark, marks[one]) : mark));
    const fresh = flushed.filter((one) => marks[one] > this.marks[one]);
    [shard.marks, this.marks] = [raise(shard.marks), raise(this.marks)];
    if (db === 'all' && fresh.length === flushed.length) return out.add(['FLUSHALL']);
    for (const one of fresh) {
      this.flushedDb = Math.max(this.flushedDb, one);
      this.select(one, out);
      out.add(['FLUSHDB']);
    }
  }

  private select(db: number, out: CommandBuffer): void {
    if (db !== this.selected) out.add(['SELECT', String(db)]);
    this.selected = db;
  }
}

import { SMALL_CHUNKS } from '../../../../storage/values/index.js';

export type Range = readonly [start: number, end: number];

/** The most bytes in one range, which its reader holds in memory. */
const RANGE_BYTES = 64 * 1024;

/** A set of the chunks of a Bloom filter, by their indexes. It takes one bit for each chunk of the filter. */
export class ChunkSet {
  size = 0;
  private bits = new Uint8Array(0);

  add(index: number): void {
    if (this.has(index)) return;
    const at = index >>> 3;
    if (at >= this.bits.length) {
      const longer = new Uint8Array(2 * at + 1);
      longer.set(this.bits);
      this.bits = longer;
    }
    this.bits[at] |= 1 << (index & 7);
    this.size++;
  }

  addAll(indexes: Iterable<number>): this {
    for (const index of indexes) this.add(index);
    return this;
  }

  /** Adds the chunk that has the byte at this offset. */
  addAt(offset: number): void {
    this.add(Math.floor(offset / SMALL_CHUNKS.bytes));
  }

  *[Symbol.iterator](): Iterator<number> {
    for (let index = 0; index < 8 * this.bits.length; index++) if (this.has(index)) yield index;
  }

  /** Yields the bytes of these chunks that lie between the offsets, in short ranges. */
  *within(start: number, end: number): Iterable<Range> {
    const bytes = SMALL_CHUNKS.bytes;
    for (let index = Math.floor(start / bytes); index * bytes < end; index++) {
      const first = index;
      while (index * bytes < end && this.has(index)) index++;
      if (index > first) yield* shortRanges(Math.max(start, first * bytes), Math.min(end, index * bytes));
    }
  }

  private has(index: number): boolean {
    return index < 8 * this.bits.length && (this.bits[index >>> 3] & (1 << (index & 7))) !== 0;
  }
}

export function* shortRanges(start: number, end: number): Iterable<Range> {
  for (let at = start; at < end; at += RANGE_BYTES) yield [at, Math.min(end, at + RANGE_BYTES)];
}

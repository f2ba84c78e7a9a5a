import { type RangeWrite, SMALL_CHUNKS } from '../../../storage/values/index.js';
import type { Meter, Text } from '../../services/table/index.js';

/** A command keeps at most this many unchanged chunks, and then forgets them all. */
const MAX_READ_CHUNKS = 16_384;
/** The memory of a changed chunk, as a buffer and as a patch, in multiples of its length. */
const COPIES_OF_CHUNK = 3;

/** The bits of a filter's payload, as one command reads and sets them. Bits beyond its end are zeros. */
export class Bits {
  private readonly read = new Map<number, string>();
  private readonly changed = new Map<number, Buffer>();
  private readonly chunkBytes = SMALL_CHUNKS.bytes;

  constructor(
    private readonly payload: Text,
    private readonly meter: Meter,
  ) {}

  has(offset: number, mask: number): boolean {
    const index = Math.floor(offset / this.chunkBytes);
    const within = offset - index * this.chunkBytes;
    return ((this.changed.get(index)?.[within] ?? this.stored(index).charCodeAt(within)) & mask) !== 0;
  }

  set(offset: number, mask: number): void {
    const { changed, chunkBytes } = this;
    const index = Math.floor(offset / chunkBytes);
    let chunk = changed.get(index);
    if (chunk === undefined) {
      if (this.has(offset, mask)) return;
      this.meter.expect(changed.size * chunkBytes * COPIES_OF_CHUNK);
      chunk = Buffer.from(this.stored(index), 'latin1');
      changed.set(index, chunk);
    }
    chunk[offset - index * chunkBytes] |= mask;
  }

  /** Returns the changed chunks of a payload that has grown to this length. */
  patches(length: number): RangeWrite[] {
    return Array.from(this.changed, ([index, chunk]) => {
      const start = index * chunk.length;
      return [start, chunk.latin1Slice(0, Math.min(chunk.length, length - start))];
    });
  }

  private stored(index: number): string {
    const { read, chunkBytes } = this;
    let chunk = read.get(index);
    if (chunk === undefined) {
      if (read.size === MAX_READ_CHUNKS) read.clear();
      chunk = this.payload.slice(index * chunkBytes, (index + 1) * chunkBytes).padEnd(chunkBytes, '\0');
      read.set(index, chunk);
    }
    return chunk;
  }
}

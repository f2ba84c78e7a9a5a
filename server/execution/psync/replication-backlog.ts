import { bisect } from '../../../storage/values/index.js';

/** So much is kept before the oldest needed offset, for a follower that saved an older one. */
const SPARE_BYTES = 4 << 20;
/** A node has many shards, and their readers acknowledge only what they will not need again. */
const SHARD_SPARE_BYTES = 256 << 10;
/** The chunks of a quiet stream are tiny, and take far more memory than their bytes. */
const SPARE_CHUNKS = 4096;

interface Chunk {
  readonly offset: number;
  readonly bytes: Buffer;
  /** By the monotonic clock. */
  readonly addedMs: number;
}

/** The last bytes of a stream. An offset is the number of bytes before a position. */
export class ReplicationBacklog {
  end = 0;
  private readonly chunks: Chunk[] = [];

  get start(): number {
    return this.chunks[0]?.offset ?? this.end;
  }

  get buffers(): Buffer[] {
    return this.chunks.map(({ bytes }) => bytes);
  }

  /** The copy shares the bytes. */
  copy(): ReplicationBacklog {
    const copy = new ReplicationBacklog();
    copy.end = this.start;
    for (const { bytes, addedMs } of this.chunks) copy.add([bytes], addedMs);
    return copy;
  }

  add(buffers: readonly Buffer[], addedMs: number): void {
    for (const bytes of buffers) {
      this.chunks.push({ offset: this.end, bytes, addedMs });
      this.end += bytes.length;
    }
  }

  read(from: number, mostBytes: number): string {
    let text = '';
    for (let at = this.chunkAt(from); at < this.chunks.length && text.length < mostBytes; at++) {
      const { offset, bytes } = this.chunks[at];
      const start = Math.max(0, from - offset);
      text += bytes.latin1Slice(start, Math.min(bytes.length, start + mostBytes - text.length));
    }
    return text;
  }

  /** Returns when the byte at this offset was added, or undefined at the end. */
  addedMsAt(offset: number): number | undefined {
    return this.chunks[this.chunkAt(offset)]?.addedMs;
  }

  /** Drops what lies well before the offset `needed`, and all but the last `mostBytes`. */
  trim(needed: number, mostBytes: number, isOfShard = false): void {
    const spare = isOfShard ? SHARD_SPARE_BYTES : SPARE_BYTES;
    const first = this.chunkAt(Math.max(needed - spare, this.end - mostBytes));
    this.chunks.splice(0, Math.max(first, this.chunkAt(needed) - SPARE_CHUNKS));
  }

  /** Returns the place of the first chunk that ends behind the offset. */
  private chunkAt(offset: number): number {
    const { chunks } = this;
    return bisect(0, chunks.length, (i) => chunks[i].offset + chunks[i].bytes.length > offset);
  }
}

interface Chunk {
  readonly offset: number;
  readonly bytes: Buffer;
  /** Unix ms. */
  readonly addedMs: number;
}

/** The last bytes of a stream. An offset is the number of bytes before a position. */
export class ReplicationBacklog {
  end = 0;
  private readonly chunks: Chunk[] = [];

  get start(): number {
    return this.chunks[0]?.offset ?? this.end;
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

  dropBefore(offset: number): void {
    this.chunks.splice(0, this.chunkAt(offset));
  }

  /** Returns the place of the first chunk that ends behind the offset. */
  private chunkAt(offset: number): number {
    let low = 0;
    for (let high = this.chunks.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.chunks[middle].offset + this.chunks[middle].bytes.length <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Encoders pause when so many bytes wait: a few milliseconds' work at most. */
const CHUNK_BYTES = 64 * 1024;
/** Most dumps are short. */
const FIRST_BYTES = 512;
/** Of a long string so much is copied at once. */
const SLICE_BYTES = 1024 * 1024;
/** A loop copies a shorter string sooner than a call into Node.js does. */
const SHORT_BYTES = 24;

/**
 * Who reads it. `oldest`: as old a Redis as the value allows. `redis-8`: any since 7.4, and 8.6 for producers
 * of streams. `redis-7`: Redis 7.0 and Valkey, so field expiries and producers are left out.
 */
export type Audience = 'oldest' | 'redis-8' | 'redis-7';

/**
 * Writes a value, and pauses whenever the output is full. Returns the first version of the RDB format that
 * has all it wrote.
 */
export type Encoding = Generator<void, number>;

/** The bytes of an RDB file or of a dump, until somebody takes them. */
export class Output {
  /** Long strings wait as they are. */
  private readonly waiting: (Buffer | string)[] = [];
  private buffer = Buffer.allocUnsafe(FIRST_BYTES);
  private at = 0;

  get isFull(): boolean {
    return this.at >= CHUNK_BYTES || this.waiting.length > 0;
  }

  byte(byte: number): void {
    this.reserve(1);
    this.buffer[this.at++] = byte;
  }

  /** What begins a value: its type, and in a file its key. */
  head(rdbType: number, key: string | undefined): void {
    this.byte(rdbType);
    if (key !== undefined) this.string(key);
  }

  length(length: number): void {
    if (length > 0xffffffff) return this.unsigned(BigInt(length));
    this.reserve(5);
    const { buffer } = this;
    if (length < 1 << 14) {
      buffer[this.at++] = 0x40 | (length >> 8);
      buffer[this.at++] = length & 0xff;
    } else {
      buffer[this.at] = 0x80;
      this.at = buffer.writeUInt32BE(length, this.at + 1);
    }
  }

  /** A length with all its 64 bits. */
  unsigned(n: bigint): void {
    this.reserve(9);
    this.buffer[this.at] = 0x81;
    this.at = this.buffer.writeBigUInt64BE(n, this.at + 1);
  }

  /** Unix ms. The latest expiry that Redis takes is rounded up as a double. */
  time(ms: number): void {
    this.reserve(8);
    this.at = this.buffer.writeBigInt64LE(ms >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(ms), this.at);
  }

  string(text: string): void {
    this.length(text.length);
    this.raw(text);
  }

  raw(text: string): void {
    const { length } = text;
    if (length >= CHUNK_BYTES) {
      this.cut();
      this.waiting.push(text);
      return;
    }
    this.reserve(length);
    const { buffer, at } = this;
    if (length > SHORT_BYTES) buffer.latin1Write(text, at);
    else for (let i = 0; i < length; i++) buffer[at + i] = text.charCodeAt(i);
    this.at += length;
  }

  /** All that was written since the last call. */
  *take(): Generator<Buffer> {
    this.cut();
    for (const part of this.waiting.splice(0)) {
      if (typeof part !== 'string') yield part;
      else
        for (let at = 0; at < part.length; at += SLICE_BYTES)
          yield Buffer.from(part.slice(at, at + SLICE_BYTES), 'latin1');
    }
  }

  private cut(): void {
    if (this.at === 0) return;
    this.waiting.push(Buffer.from(this.buffer.subarray(0, this.at)));
    this.at = 0;
  }

  private reserve(bytes: number): void {
    if (this.at + bytes <= this.buffer.length) return;
    const larger = Buffer.allocUnsafe(2 * (this.at + bytes));
    this.buffer.copy(larger, 0, 0, this.at);
    this.buffer = larger;
  }
}

/** A value of an RDB file, with its type in front, and the version of the format that it needs. */
export type Packed = readonly [parts: readonly Buffer[], version: number];

/** Runs an encoder to its end. */
export function packed(encode: (out: Output) => Encoding): Packed {
  const out = new Output();
  const encoding = encode(out);
  for (;;) {
    const step = encoding.next();
    if (step.done) return [[...out.take()], step.value];
  }
}

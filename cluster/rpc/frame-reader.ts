import { constants } from 'node:buffer';

const EMPTY = Buffer.alloc(0);

/**
 * Decodes a message that `FrameWriter` wrote. Reading past the end of the message returns 0 or '' and sets
 * `ok` to false, so a decoder reads all its fields and checks `finished` once at the end. One reader is
 * reused for all messages.
 */
export class FrameReader {
  /** Becomes false once a read fails, because it goes past the end of the message or a string is too long. */
  ok = true;
  private buffer: Buffer = EMPTY;
  private view: DataView = new DataView(EMPTY.buffer, EMPTY.byteOffset, 0);
  private at = 0;
  private limit = 0;

  /** Points the reader at a new message. The reader references the buffer until the next `reset`. */
  reset(buffer: Buffer, start: number, end: number): this {
    if (buffer !== this.buffer) {
      this.buffer = buffer;
      this.view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
    }
    this.at = start;
    this.limit = end;
    this.ok = true;
    return this;
  }

  /** Drops the reference to the buffer, so that it can be garbage collected. */
  release(): void {
    this.reset(EMPTY, 0, 0);
  }

  /** True if all reads succeeded and the whole message has been consumed. */
  get finished(): boolean {
    return this.ok && this.at === this.limit;
  }

  /** The number of bytes of the message that are still unread. */
  get left(): number {
    return this.limit - this.at;
  }

  u8(): number {
    return this.has(1) ? this.view.getUint8(this.at++) : 0;
  }

  u16(): number {
    if (!this.has(2)) return 0;
    this.at += 2;
    return this.view.getUint16(this.at - 2);
  }

  u32(): number {
    if (!this.has(4)) return 0;
    this.at += 4;
    return this.view.getUint32(this.at - 4);
  }

  /** Reads a double. The value is not validated, so it may be NaN or infinite. */
  f64(): number {
    if (!this.has(8)) return 0;
    this.at += 8;
    return this.view.getFloat64(this.at - 8);
  }

  latin1(): string {
    const length = this.u32();
    if (!this.has(length) || length > constants.MAX_STRING_LENGTH) {
      this.ok = false;
      return '';
    }
    this.at += length;
    return this.buffer.latin1Slice(this.at - length, this.at);
  }

  /**
   * Returns a view of the next `length` bytes, or an empty buffer if too few are left. Copy the bytes to keep
   * them after the message is handled.
   */
  bytes(length: number): Buffer {
    if (!this.has(length)) return EMPTY;
    this.at += length;
    return this.buffer.subarray(this.at - length, this.at);
  }

  private has(count: number): boolean {
    if (!this.ok) return false;
    if (count >= 0 && this.limit - this.at >= count) return true;
    this.ok = false;
    return false;
  }
}

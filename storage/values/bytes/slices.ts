/** Copying up to this many bytes is cheaper than making a `Buffer` for them. */
const SHORT_BYTES = 1024;
/** A loop copies up to this many bytes, such as a usual key, faster than a native call. */
const LOOPED_BYTES = 48;

/**
 * Lends buffers of an exact length. Up to `SHORT_BYTES`, they share one piece of memory, so each buffer is
 * valid only until the next call.
 */
export class Slices {
  private readonly room = Buffer.allocUnsafeSlow(SHORT_BYTES);
  private readonly byLength = new Array<Buffer>(SHORT_BYTES + 1);

  /** Returns a buffer of this length with arbitrary content. */
  blank(length: number): Buffer {
    if (length > SHORT_BYTES) return Buffer.allocUnsafe(length);
    this.byLength[length] ??= this.room.subarray(0, length);
    return this.byLength[length];
  }

  of(bytes: Buffer, start: number, end: number): Buffer {
    if (end - start > SHORT_BYTES) return bytes.subarray(start, end);
    const { room } = this;
    if (end - start > LOOPED_BYTES) bytes.copy(room, 0, start, end);
    else for (let at = start; at < end; at++) room[at - start] = bytes[at];
    return this.blank(end - start);
  }
}

/**
 * A list of buffers as one piece of memory, which passes between threads at the cost of one:
 *
 *     mark:u32 | padding | bytes | padding
 *
 * The mark is the length + 2, or `ABSENT`, or `APART`. Bytes begin at multiples of 8: V8 copies shared memory by words only there.
 */
export interface Packed {
  readonly bytes: Uint8Array;
  /** The long buffers, each with memory of its own, which is handed over instead of copied. */
  readonly apart: readonly Uint8Array[];
}

type Part = Buffer | undefined;

const ABSENT = 0;
const APART = 1;
const MARK_BYTES = 8;
const LONG_BYTES = 256 * 1024;

function packedSize(part: Part): number {
  return MARK_BYTES + (part === undefined || part.length >= LONG_BYTES ? 0 : padded(part.length));
}

function padded(length: number): number {
  return (length + 7) & ~7;
}

/** Packs into the given memory, and moves to more when that is full. */
export class Packer {
  private end = 0;
  private readonly apart: Uint8Array[] = [];

  /** `takesOver`: nobody else needs the long buffers, and each has memory of its own. */
  constructor(
    private room: Buffer,
    private readonly takesOver = false,
  ) {}

  get packed(): Packed {
    return { bytes: this.room.subarray(0, this.end), apart: this.apart };
  }

  add(part: Part): void {
    const at = this.end;
    this.end += packedSize(part);
    if (this.end > this.room.length) {
      const full = this.room;
      this.room = Buffer.allocUnsafeSlow(2 * this.end);
      full.copy(this.room, 0, 0, at);
    }
    if (part === undefined) this.room.writeUInt32LE(ABSENT, at);
    else if (part.length >= LONG_BYTES) {
      this.room.writeUInt32LE(APART, at);
      this.apart.push(this.takesOver ? part : copyOf(part));
    } else {
      this.room.writeUInt32LE(part.length + 2, at);
      this.room.set(part, at + MARK_BYTES);
    }
  }
}

/** Into `room` if they fit, or else into memory of their size. `takesOver`: see `Packer`. */
export function pack(parts: readonly Part[], takesOver: boolean, room?: Buffer): Packed {
  let size = 0;
  for (const part of parts) size += packedSize(part);
  const fits = room !== undefined && size <= room.length;
  const packer = new Packer(fits ? room : Buffer.allocUnsafeSlow(size), takesOver);
  for (const part of parts) packer.add(part);
  return packer.packed;
}

/** Views of the packed memory; with `copies` each has its own, and keeps no other alive. */
export function unpack({ bytes, apart }: Packed, copies = false): Part[] {
  const all = bufferOf(bytes);
  const parts: Part[] = [];
  for (let at = 0, next = 0; at < all.length; ) {
    const mark = all.readUInt32LE(at);
    at += MARK_BYTES;
    if (mark === ABSENT) parts.push(undefined);
    else if (mark === APART) parts.push(bufferOf(apart[next++]));
    else {
      const view = all.subarray(at, at + mark - 2);
      parts.push(copies ? copyOf(view) : view);
      at += padded(view.length);
    }
  }
  return parts;
}

/** For the transfer list of `postMessage`. Shared memory needs no transfer. */
export function memoryOf({ bytes, apart }: Packed): ArrayBuffer[] {
  return [bytes, ...apart].map(({ buffer }) => buffer).filter((buffer) => buffer instanceof ArrayBuffer);
}

/** A `Buffer` arrives in another thread as a plain array of bytes. */
export function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}

function copyOf(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

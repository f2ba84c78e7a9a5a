/**
 * A list of buffers as one piece of memory, which passes between threads at the cost of one:
 *
 *     mark:u32 | padding | bytes | padding
 *
 * The mark is the length + 2, or `ABSENT`, or `APART`. Bytes begin at multiples of 8: V8 copies shared memory by words only there.
 */
export type Packed = PackedMemory | string;

interface PackedMemory {
  readonly bytes: Uint8Array;
  /** The long buffers, each with memory of its own, which is handed over instead of copied. */
  readonly apart: readonly Uint8Array[];
}

type Part = Buffer | undefined;

const ABSENT = 0;
const APART = 1;
const MARK_BYTES = 8;
const LONG_BYTES = 256 * 1024;
/** What fits in here goes as a latin1 string, which costs a third of what memory of its own does. */
const scratch = Buffer.allocUnsafeSlow(16 * 1024);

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

  get packed(): PackedMemory {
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

/** `takesOver`: see `Packer`. */
export function pack(parts: readonly Part[], takesOver: boolean): Packed {
  const packed = packInto(scratch, parts, takesOver);
  const { bytes, apart } = packed;
  if (bytes.buffer !== scratch.buffer) return packed;
  return apart.length === 0 ? scratch.latin1Slice(0, bytes.length) : { bytes: new Uint8Array(bytes), apart };
}

/** Into `room` if they fit, or else into memory of their size. */
export function packInto(room: Buffer, parts: readonly Part[], takesOver: boolean): PackedMemory {
  let size = 0;
  for (const part of parts) size += packedSize(part);
  const packer = new Packer(size <= room.length ? room : Buffer.allocUnsafeSlow(size), takesOver);
  for (const part of parts) packer.add(part);
  return packer.packed;
}

/** Views of the packed memory; with `copies` each has its own, and keeps no other alive. */
export function unpack(packed: Packed, copies = false): Part[] {
  const all = typeof packed === 'string' ? Buffer.from(packed, 'latin1') : bufferOf(packed.bytes);
  const apart = typeof packed === 'string' ? [] : packed.apart;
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
export function memoryOf(packed: Packed): ArrayBuffer[] {
  if (typeof packed === 'string') return [];
  return [packed.bytes, ...packed.apart]
    .map(({ buffer }) => buffer)
    .filter((buffer) => buffer instanceof ArrayBuffer);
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

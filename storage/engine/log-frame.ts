import zlib from 'node:zlib';
import { checksum, countWork, giveBuffer, Slices, takeBuffer } from '../values/index.js';
import type { WriteBatch } from './engine.js';

/**
 * One batch in the commit log:
 *
 *     length:u32 | ~length:u32 | crc32:u32 of what follows | seq:u48 | rows
 *     a row: length of the key:u32 | length of the value + 1:u32, 0 where the key is deleted | key | value
 *
 * A frame without rows is a *sync mark*: all frames up to its number were synced before it was written.
 */
export const FRAME_HEADER_BYTES = 18;
const ROW_HEADER_BYTES = 8;
/** Rows follow the numbers that the checksum covers too. */
const CHECKED_FROM = 12;

/** A new frame gets so much room at first. */
const SLAB_BYTES = 256 * 1024;
/** With less room left a slab is not used again. */
const WORTH_USING_BYTES = 8 * 1024;
/** More slabs than these are left to the garbage collector: 4 MB. */
const MOST_FREE_SLABS = 16;

const [keys, values] = [new Slices(), new Slices()];

/** Where a row lies in its frame, counted from the frame's beginning. The frame keeps it until the database has it. */
export class LoggedRow {
  constructor(
    readonly frame: LogFrame,
    /** The key as a string. */
    readonly name: string,
    private readonly keyAt: number,
    private readonly valueAt: number,
    /** -1: the key is deleted. */
    private readonly end: number,
  ) {}

  get isDeleted(): boolean {
    return this.end < 0;
  }

  get key(): Buffer {
    const { buffer, begin } = this.frame;
    return buffer.subarray(begin + this.keyAt, begin + this.valueAt);
  }

  /** undefined: the key is deleted. */
  get value(): Buffer | undefined {
    const { buffer, begin } = this.frame;
    return this.isDeleted ? undefined : buffer.subarray(begin + this.valueAt, begin + this.end);
  }

  addTo(batch: WriteBatch): void {
    const { buffer, begin } = this.frame;
    const key = keys.of(buffer, begin + this.keyAt, begin + this.valueAt);
    if (this.isDeleted) batch.del(key);
    else batch.put(key, values.of(buffer, begin + this.valueAt, begin + this.end));
  }
}

/**
 * Memory that frames are made in, one behind the other: a buffer for each would cost more than filling it. A slab is used again once the database
 * has all its rows, because V8 collects its whole heap for each 64 MB of buffers that have lived for a while.
 */
export class Slabs {
  private readonly free: Slab[] = [];

  /** For one frame, which adds to it until it gives it back. */
  take(needed = 0): Slab {
    const at = this.free.findLastIndex(({ used }) => used + needed <= SLAB_BYTES);
    const slab = at < 0 ? newSlab(Math.max(SLAB_BYTES, needed)) : this.free[at];
    if (at >= 0) {
      this.free[at] = this.free[this.free.length - 1];
      this.free.pop();
    }
    slab.frames++;
    return slab;
  }

  giveBack(slab: Slab): void {
    const isCommon = slab.buffer.length === SLAB_BYTES;
    const hasRoom = SLAB_BYTES - slab.used >= WORTH_USING_BYTES;
    if (isCommon && hasRoom && this.free.length < MOST_FREE_SLABS) this.free.push(slab);
  }

  /** One of its frames is not needed any more. */
  release(slab: Slab): void {
    if (--slab.frames > 0 || slab.isLent) return;
    slab.used = 0;
    if (slab.buffer.length > SLAB_BYTES) giveBuffer(slab.buffer);
    else if (!this.free.includes(slab)) this.giveBack(slab);
  }
}

interface Slab {
  readonly buffer: Buffer;
  used: number;
  /** Those that lie in it and are still needed. */
  frames: number;
  /** A reader may keep a row of it for any time: it is never written over. */
  isLent: boolean;
}

function newSlab(bytes: number): Slab {
  return { buffer: takeBuffer(bytes), used: 0, frames: 0, isLent: false };
}

/** A batch as the log will have it. Rows are copied into it as they come. */
export class LogFrame {
  readonly rows: LoggedRow[] = [];
  private slab: Slab;
  /** Where in `buffer`. Room for a sync mark lies before it. */
  begin: number;
  private end: number;

  constructor(private readonly slabs: Slabs) {
    this.slab = slabs.take();
    this.begin = this.slab.used + FRAME_HEADER_BYTES;
    this.end = this.begin + FRAME_HEADER_BYTES;
  }

  get buffer(): Buffer {
    return this.slab.buffer;
  }

  get length(): number {
    return this.end - this.begin;
  }

  /** null: the key is deleted. */
  add(key: Buffer, value: Buffer | null): void {
    countWork();
    const valueLength = value === null ? 0 : value.length;
    const bytes = ROW_HEADER_BYTES + key.length + valueLength;
    if (this.end + bytes > this.buffer.length) this.grow(bytes);
    const { buffer, begin, end } = this;
    buffer.writeUInt32LE(key.length, end);
    buffer.writeUInt32LE(value === null ? 0 : valueLength + 1, end + 4);
    const keyAt = end + ROW_HEADER_BYTES;
    const valueAt = keyAt + key.length;
    buffer.set(key, keyAt);
    if (value !== null) buffer.set(value, valueAt);
    this.end = valueAt + valueLength;
    this.rows.push(
      new LoggedRow(
        this,
        key.latin1Slice(),
        keyAt - begin,
        valueAt - begin,
        value === null ? -1 : this.length,
      ),
    );
  }

  /** No rows follow. Returns its bytes for the log; with `syncedSeq`, behind a sync mark of that number. */
  seal(seq: number, syncedSeq = 0): Buffer {
    const { begin, end, buffer } = this;
    const from = syncedSeq === 0 ? begin : begin - FRAME_HEADER_BYTES;
    if (syncedSeq !== 0) writeHeader(buffer, from, begin, syncedSeq);
    writeHeader(buffer, begin, end, seq);
    this.slab.used = end;
    this.slabs.giveBack(this.slab);
    return buffer.subarray(from, end);
  }

  /** Its rows stay as they are for ever. */
  lend(): void {
    this.slab.isLent = true;
  }

  /** Its rows are not read any more, unless it was lent. Once at most, and after `seal`. */
  release(): void {
    this.slabs.release(this.slab);
  }

  /** Into memory with room for as much again. The old slab comes back only when it is empty: the next frame would outgrow it too. */
  private grow(bytes: number): void {
    const { slab, begin, end, length } = this;
    const roomy = 2 * length + bytes;
    // The index rows behind a long value shall not have it copied again.
    this.slab = this.slabs.take(
      FRAME_HEADER_BYTES + length + bytes > SLAB_BYTES
        ? roomy + WORTH_USING_BYTES
        : Math.min(roomy, SLAB_BYTES),
    );
    this.begin = this.slab.used + FRAME_HEADER_BYTES;
    this.end = this.begin + length;
    slab.buffer.copy(this.buffer, this.begin, begin, end);
    this.slabs.release(slab);
  }
}

function writeHeader(buffer: Buffer, begin: number, end: number, seq: number): void {
  buffer.writeUInt32LE(end - begin, begin);
  buffer.writeInt32LE(~(end - begin), begin + 4);
  buffer.writeUIntLE(seq, begin + CHECKED_FROM, 6);
  buffer.writeUInt32LE(checksum(buffer, begin + CHECKED_FROM, end), begin + 8);
}

/** Searches bytes in which the frames' borders are not known; -1: they hold no sync mark. */
export function highestSyncMark(bytes: Buffer): number {
  let highest = -1;
  for (let at = 0; at + FRAME_HEADER_BYTES <= bytes.length; at++) {
    if (bytes[at] !== FRAME_HEADER_BYTES || bytes.readInt32LE(at + 4) !== ~FRAME_HEADER_BYTES) continue;
    highest = Math.max(highest, parseFrame(bytes.subarray(at, at + FRAME_HEADER_BYTES))?.seq ?? -1);
  }
  return highest;
}

/** What `parseFrame` finds at a place in a log. */
export interface ReadFrame {
  readonly seq: number;
  readonly rows: Buffer;
  /** Of the whole frame. */
  readonly length: number;
}

/** The last frame before this one. A sync mark that begins a log has the number of that frame. */
export function seqBefore({ seq, rows }: ReadFrame): number {
  return rows.length === 0 ? seq : seq - 1;
}

/** How long a frame with this header is; undefined: it is none. */
export function frameLength(header: Buffer): number | undefined {
  const length = header.readUInt32LE(0);
  return length >= FRAME_HEADER_BYTES && header.readUInt32LE(4) === ~length >>> 0 ? length : undefined;
}

/** undefined: these bytes are not what was written. */
export function parseFrame(bytes: Buffer): ReadFrame | undefined {
  const checked = bytes.subarray(CHECKED_FROM);
  if (bytes.readUInt32LE(8) !== zlib.crc32(checked)) return undefined;
  return { seq: checked.readUIntLE(0, 6), rows: checked.subarray(6), length: bytes.length };
}

/** Puts the rows of a frame in a batch. */
export function copyRows({ rows }: ReadFrame, batch: WriteBatch): void {
  for (let at = 0; at < rows.length; ) {
    const keyAt = at + ROW_HEADER_BYTES;
    const valueAt = keyAt + rows.readUInt32LE(at);
    const length = rows.readUInt32LE(at + 4);
    const key = rows.subarray(keyAt, valueAt);
    at = valueAt + Math.max(0, length - 1);
    if (length === 0) batch.del(key);
    else batch.put(key, rows.subarray(valueAt, at));
  }
}

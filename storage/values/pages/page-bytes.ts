import { crc32 } from '../bytes/checksum.js';
import { returnPooledBuffer, takePooledBuffer } from '../spare-buffers.js';
import { WRITER_ID_BYTES, type WriterIdInternTable } from '../writers.js';

const CRC_BYTES = 4;
const USUAL_BYTES = 32 * 1024;
/** Text up to this length is copied in a loop, which is faster than a native call. */
const SHORT_TEXT = 24;
/** V8 copies string slices shorter than this. A longer slice would keep the whole page in memory. */
const COPIED_SLICE = 13;
/**
 * The size of the shared buffer into which packed entries (`packed-pages.ts`) are copied for reading. Longer
 * ones need a new buffer for each access.
 */
export const PAGE_READ_SCRATCH_BYTES = 16 * 1024;
const NOBODY: readonly number[] = [];

/**
 * Encodes one row of a paged body. Frozen:
 *
 *     u32 crc32(rest), seeded with the numbers of body and row | content
 *     18 bytes for each writer that the content refers to by index | u16 writers
 *
 * A count is a varint: 7 bits per byte, lowest first. A text is its length as a count, then its bytes.
 */
export class PageWriter {
  private readonly usual: Buffer = Buffer.allocUnsafeSlow(USUAL_BYTES);
  private bytes = this.usual;
  private view = new DataView(this.bytes.buffer);
  at = CRC_BYTES;
  /**
   * The writers that the content refers to by index. The array is replaced rather than modified, so callers
   * may keep it.
   */
  named = NOBODY;

  constructor(readonly writers: WriterIdInternTable) {}

  /** Starts a new row, and returns the offset at which its content begins. */
  begin(): number {
    this.release();
    this.at = CRC_BYTES;
    this.named = NOBODY;
    return this.at;
  }

  /**
   * Starts with another page's list of writers, so that bytes of that page can be copied. Call it before any
   * call of `writer`.
   */
  inherit(named: readonly number[]): void {
    this.named = named;
  }

  /** Appends bytes that are already encoded. */
  raw(bytes: string): void {
    this.need(bytes.length);
    this.at += this.bytes.latin1Write(bytes, this.at);
  }

  /** Returns the bytes written since offset `start`. */
  since(start: number): string {
    return this.bytes.latin1Slice(start, this.at);
  }

  /**
   * Finishes the row with its writers and checksum, and returns it. The buffer is valid until the next
   * `begin` or `release`.
   */
  end(seed: number): Buffer {
    this.need(this.named.length * WRITER_ID_BYTES + 2);
    for (const writer of this.named) this.at += this.writers.bytes(writer).copy(this.bytes, this.at);
    const end = this.bytes.writeUInt16BE(this.named.length, this.at);
    this.view.setUint32(0, crc32(this.bytes.subarray(CRC_BYTES, end), seed));
    return this.bytes.subarray(0, end);
  }

  /** Gives up the memory of a row that has outgrown the usual buffer. */
  release(): void {
    if (this.bytes !== this.usual) this.use(this.usual);
  }

  /** Writes an integer from 0 to 2^53 as a varint. */
  count(number: number): void {
    this.need(8);
    let left = number;
    for (; left > 0x7f; left = Math.floor(left / 0x80)) this.bytes[this.at++] = (left & 0x7f) | 0x80;
    this.bytes[this.at++] = left;
  }

  i32(number: number): void {
    this.need(4);
    this.view.setInt32(this.at, number);
    this.at += 4;
  }

  f64(number: number): void {
    this.need(8);
    this.view.setFloat64(this.at, number);
    this.at += 8;
  }

  text(text: string): void {
    const { length } = text;
    this.count(length);
    this.need(length);
    const { bytes, at } = this;
    if (length > SHORT_TEXT) bytes.latin1Write(text, at);
    else for (let i = 0; i < length; i++) bytes[at + i] = text.charCodeAt(i);
    this.at += length;
  }

  writer(writer: number): void {
    const place = this.named[0] === writer ? 0 : this.named.indexOf(writer);
    this.count(place < 0 ? this.named.length : place);
    if (place < 0) this.named = this.named.concat(writer);
  }

  /** Makes room for so many more bytes. A writer that knows its size spares the copies of growing. */
  need(more: number): void {
    if (this.at + more <= this.bytes.length) return;
    const larger = takePooledBuffer(2 * this.at + more + USUAL_BYTES);
    this.bytes.copy(larger, 0, 0, this.at);
    this.use(larger);
  }

  private use(bytes: Buffer): void {
    if (this.bytes !== this.usual) returnPooledBuffer(this.bytes);
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}

/** Reads what a `PageWriter` has written. */
export class PageReader {
  private static readonly scratch = new PageReader(Buffer.allocUnsafeSlow(PAGE_READ_SCRATCH_BYTES), NOBODY);
  /**
   * The object whose bytes were last copied into the shared `scratch` reader. They need not be copied again
   * for it.
   */
  private static owner: object | undefined;
  at = CRC_BYTES;
  private readonly view: DataView;
  /** The beginning of the row as a string, from which short texts are sliced. */
  private start: string | undefined = undefined;

  private constructor(
    private readonly bytes: Buffer,
    public named: readonly number[],
  ) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /**
   * Verifies the row's checksum and returns a reader. Returns undefined if the row is missing, damaged or
   * misplaced.
   */
  static of(row: Buffer | undefined, seed: number, writers: WriterIdInternTable): PageReader | undefined {
    if (row === undefined || row.length < CRC_BYTES + 2) return undefined;
    if (row.readUInt32BE(0) !== crc32(row.subarray(CRC_BYTES), seed)) return undefined;
    return PageReader.ofSound(row, writers);
  }

  /** Returns a reader without verifying the checksum. Use it for a row that was just written. */
  static ofSound(row: Buffer, writers: WriterIdInternTable): PageReader {
    const end = row.length - 2;
    const named = new Array<number>(row.readUInt16BE(end));
    for (let i = 0; i < named.length; i++)
      named[i] = writers.indexAt(row, end - (named.length - i) * WRITER_ID_BYTES);
    return new PageReader(row, named);
  }

  /**
   * Returns a reader over `bytes`, which `owner` must never change. The reader is valid until the next call.
   */
  static over(owner: object, bytes: string, named: readonly number[], at: number): PageReader {
    let reader = PageReader.scratch;
    if (bytes.length > PAGE_READ_SCRATCH_BYTES) reader = new PageReader(Buffer.from(bytes, 'latin1'), named);
    else if (owner !== PageReader.owner) {
      PageReader.owner = owner;
      reader.bytes.latin1Write(bytes, 0);
      reader.named = named;
      reader.start = bytes;
    }
    reader.at = at;
    return reader;
  }

  get length(): number {
    return this.bytes.length;
  }

  /** Returns the bytes read since offset `start`. */
  since(start: number): string {
    return this.bytes.latin1Slice(start, this.at);
  }

  skip(bytes: number): void {
    this.at += bytes;
  }

  count(): number {
    let byte = this.bytes[this.at++];
    let number = byte & 0x7f;
    for (let unit = 0x80; byte > 0x7f; unit *= 0x80) {
      byte = this.bytes[this.at++];
      number += (byte & 0x7f) * unit;
    }
    return number;
  }

  i32(): number {
    this.at += 4;
    return this.view.getInt32(this.at - 4);
  }

  f64(): number {
    this.at += 8;
    return this.view.getFloat64(this.at - 8);
  }

  text(): string {
    const length = this.count();
    const { at } = this;
    this.at += length;
    if (length >= COPIED_SLICE || this.at > USUAL_BYTES) return this.bytes.latin1Slice(at, this.at);
    this.start ??= this.bytes.latin1Slice(0, Math.min(this.length, USUAL_BYTES));
    return this.start.slice(at, this.at);
  }

  writer(): number {
    return this.named[this.count()];
  }
}

import zlib from 'node:zlib';
import { WRITER_BYTES, type WriterTable } from '../writers.js';

const CRC_BYTES = 4;
const USUAL_BYTES = 32 * 1024;
/** Up to here a call into Node takes longer than the characters. */
const SHORT_TEXT = 24;
/** V8 copies shorter slices of a string. A longer one would keep the whole page in memory. */
const COPIED_SLICE = 13;

/**
 * Writes a row of a paged body. Frozen:
 *
 *     u32 crc32(rest), seeded with the numbers of body and row | content | 18 bytes for each writer that the content names by its place | u16 writers
 *
 * Counts take 7 bits to a byte, lowest first. A text is its length as a count, and its bytes.
 */
export class PageWriter {
  private bytes = Buffer.allocUnsafeSlow(USUAL_BYTES);
  private view = new DataView(this.bytes.buffer);
  private at = CRC_BYTES;
  private named: number[] = [];

  constructor(readonly writers: WriterTable) {}

  begin(): void {
    if (this.bytes.length > USUAL_BYTES) this.use(Buffer.allocUnsafeSlow(USUAL_BYTES));
    this.at = CRC_BYTES;
    this.named = [];
  }

  /** The row, valid until the next `begin`. */
  end(seed: number): Buffer {
    this.need(this.named.length * WRITER_BYTES + 2);
    for (const writer of this.named) this.at += this.writers.bytes(writer).copy(this.bytes, this.at);
    const end = this.bytes.writeUInt16BE(this.named.length, this.at);
    this.view.setUint32(0, zlib.crc32(this.bytes.subarray(CRC_BYTES, end), seed));
    return this.bytes.subarray(0, end);
  }

  /** A whole number from 0 to 2^53. */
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
    this.count(place < 0 ? this.named.push(writer) - 1 : place);
  }

  private need(more: number): void {
    if (this.at + more <= this.bytes.length) return;
    const old = this.bytes;
    this.use(Buffer.allocUnsafeSlow(Math.ceil(1.25 * (this.at + more))));
    old.copy(this.bytes, 0, 0, this.at);
  }

  private use(bytes: Buffer<ArrayBuffer>): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}

/** Reads what a `PageWriter` has written. */
export class PageReader {
  private at = CRC_BYTES;
  private readonly view: DataView;
  private readonly named: number[] = [];
  /** The beginning of the row, from which short texts are cut. */
  private readonly start: string;

  private constructor(
    private readonly bytes: Buffer,
    writers: WriterTable,
  ) {
    const end = bytes.length - 2;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.start = bytes.latin1Slice(0, Math.min(end, USUAL_BYTES));
    for (let at = end - this.view.getUint16(end) * WRITER_BYTES; at < end; at += WRITER_BYTES)
      this.named.push(writers.indexAt(bytes, at));
  }

  /** undefined: the row is missing, damaged, or belongs elsewhere. */
  static of(row: Buffer | undefined, seed: number, writers: WriterTable): PageReader | undefined {
    if (row === undefined || row.length < CRC_BYTES + 2) return undefined;
    const isSound = row.readUInt32BE(0) === zlib.crc32(row.subarray(CRC_BYTES), seed);
    return isSound ? new PageReader(row, writers) : undefined;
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
    const isCut = length < COPIED_SLICE && this.at <= this.start.length;
    return isCut ? this.start.slice(at, this.at) : this.bytes.latin1Slice(at, this.at);
  }

  writer(): number {
    return this.named[this.count()];
  }
}

// Reads RocksDB's write-ahead logs and its MANIFEST, which share one format. A file consists of blocks of
// 32 KB, and a record of one fragment in each block that it touches:
//
//     masked crc32c:u32 of what follows the length | length:u16 | type:u8 | bytes
import { closeSync, openSync, readSync } from 'node:fs';
import { maskedCrc32c } from './crc32c.js';
import { hasBlankSector } from './sectors.js';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const TYPE_AT = 6;
const Fragment = { whole: 1, first: 2, middle: 3, last: 4 } as const;

export interface LogRecord {
  /** The record's offset in its file. */
  readonly at: number;
  readonly fragments: readonly Buffer[];
}

/** The first record of a file that cannot be read. */
export interface Hole {
  readonly at: number;
  /**
   * - `short`: the file ends within the record.
   * - `blank`: a sector of it holds only zeros, as if the disk had never written it.
   * - `garbled`: it has other wrong bytes.
   */
  readonly kind: 'short' | 'blank' | 'garbled';
  /** True if another record is known to follow it in the file. */
  readonly isFollowed: boolean;
}

/** Passes the records of a file to `visit`, and stops at the first hole. Returns that, or null. */
export function readLog(path: string, visit: (record: LogRecord) => void): Hole | null {
  let record: { at: number; fragments: Buffer[] } | null = null;
  let hole: Hole | null = null;
  for (const [blockAt, block] of blocksOf(path)) {
    // A block's last bytes are padding if no header fits into them.
    let at = 0;
    while (hole === null && at < Math.min(block.length, BLOCK_BYTES - HEADER_BYTES + 1)) {
      const fragment = fragmentAt(block, at);
      if (fragment === null || beginsRecord(block, at) !== (record === null)) {
        hole = holeAt(block, at, record?.at ?? blockAt + at);
        break;
      }
      record ??= { at: blockAt + at, fragments: [] };
      record.fragments.push(fragment);
      if (endsRecord(block, at)) {
        visit(record);
        record = null;
      }
      at += HEADER_BYTES + fragment.length;
    }
    if (hole !== null && hasRecordFrom(block, at)) return { ...hole, isFollowed: true };
  }
  return hole ?? (record && { at: record.at, kind: 'short', isFollowed: false });
}

/** Yields a file's intact records as RocksDB finds them: behind a hole it goes on with the next block. */
export function* intactRecords(path: string): Generator<LogRecord> {
  let record: { at: number; fragments: Buffer[] } | null = null;
  for (const [blockAt, block] of blocksOf(path))
    for (let at = 0; at + HEADER_BYTES <= block.length; at = endOf(block, at)) {
      const fragment = fragmentAt(block, at);
      if (fragment === null) {
        record = null;
        break;
      }
      if (beginsRecord(block, at)) record = { at: blockAt + at, fragments: [] };
      record?.fragments.push(fragment);
      if (record === null || !endsRecord(block, at)) continue;
      yield record;
      record = null;
    }
}

function* blocksOf(path: string): Generator<readonly [at: number, block: Buffer]> {
  const file = openSync(path, 'r');
  try {
    for (let at = 0; ; at += BLOCK_BYTES) {
      const block = Buffer.allocUnsafe(BLOCK_BYTES);
      const length = readSync(file, block, 0, BLOCK_BYTES, at);
      if (length > 0) yield [at, block.subarray(0, length)];
      if (length < BLOCK_BYTES) return;
    }
  } finally {
    closeSync(file);
  }
}

function beginsRecord(block: Buffer, at: number): boolean {
  return block[at + TYPE_AT] === Fragment.whole || block[at + TYPE_AT] === Fragment.first;
}

function endsRecord(block: Buffer, at: number): boolean {
  return block[at + TYPE_AT] === Fragment.whole || block[at + TYPE_AT] === Fragment.last;
}

/** Returns where the fragment ends according to its header. That may be beyond the block. */
function endOf(block: Buffer, at: number): number {
  return at + HEADER_BYTES + (at + HEADER_BYTES > block.length ? 0 : block.readUInt16LE(at + 4));
}

/** Returns the bytes of the fragment at this offset, or null if it is incomplete or fails its checksum. */
function fragmentAt(block: Buffer, at: number): Buffer | null {
  const end = endOf(block, at);
  if (end > block.length) return null;
  const masked = maskedCrc32c(block.subarray(at + TYPE_AT, end));
  return masked === block.readUInt32LE(at) ? block.subarray(at + HEADER_BYTES, end) : null;
}

function holeAt(block: Buffer, at: number, recordAt: number): Hole {
  const end = endOf(block, at);
  if (end > block.length && block.length < BLOCK_BYTES)
    return { at: recordAt, kind: 'short', isFollowed: false };
  const isBlank = (from: number, to: number): boolean =>
    hasBlankSector(from, Math.min(to, block.length), (start, bytes) => block.subarray(start, start + bytes));
  // RocksDB may write a header and its bytes separately.
  const hasHeader = !isBlank(at, at + HEADER_BYTES);
  const kind = hasHeader && !isBlank(at + HEADER_BYTES, end) ? 'garbled' : 'blank';
  const isFollowed = hasHeader && endsRecord(block, at) && end + HEADER_BYTES <= block.length;
  return { at: recordAt, kind, isFollowed };
}

/** Whether an intact record begins at any byte from this offset on. */
function hasRecordFrom(block: Buffer, from: number): boolean {
  for (let at = from; at < block.length; at++)
    if (beginsRecord(block, at) && fragmentAt(block, at) !== null) return true;
  return false;
}

/** Reads the fields of a record in order. */
export class Fields {
  private readonly bytes: Buffer;

  constructor(
    { fragments }: LogRecord,
    private at = 0,
  ) {
    this.bytes = fragments.length === 1 ? fragments[0] : Buffer.concat(fragments);
  }

  get isOver(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Reads a number of 7 bits to a byte, lowest first. */
  number(): number {
    let value = 0;
    for (let unit = 1; ; unit *= 128) {
      const byte = this.bytes[this.at++];
      value += (byte & 0x7f) * unit;
      if ((byte & 0x80) === 0) return value;
    }
  }

  /** Reads a length, and that many bytes. */
  string(): Buffer {
    const length = this.number();
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}

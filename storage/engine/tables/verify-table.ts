// RocksDB checks a block only when it reads one, and the binding can do that only row by row. So the
// checksums of a whole table are verified here, without decoding its rows.
import type { FileHandle } from 'node:fs/promises';
import { maskedCrc32c } from '../recovery/crc32c.js';
import { expandSnappy } from './snappy.js';
import { ByteCursor, endOfEntries, entriesOf, FOOTER_BYTES, MAGIC } from './table-format.js';

const TRAILER_BYTES = 5;
const CRC32C = 1;
const SNAPPY = 1;
/** The binding writes this version of the format, whose index has no lengths of values. */
const VERSION = 4;
/** So many bytes are read and checked in one turn, which takes about a millisecond. */
const SLICE_BYTES = 1 << 20;

/** The place of a block, without its trailer. */
interface Handle {
  readonly at: number;
  readonly bytes: number;
}

/** Whether every block of the table matches its checksum. Rejects if the disk fails. */
export async function isSoundTable(file: FileHandle): Promise<boolean> {
  try {
    await verify(new Blocks(file, (await file.stat()).size));
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

async function verify(blocks: Blocks): Promise<void> {
  const footer = await blocks.load(blocks.size - FOOTER_BYTES, FOOTER_BYTES);
  const version = footer.readUInt32LE(FOOTER_BYTES - MAGIC.length - 4);
  if (footer[0] !== CRC32C || version !== VERSION || !footer.subarray(-MAGIC.length).equals(MAGIC))
    throw new RangeError('the footer is wrong');
  const cursor = new ByteCursor(footer.subarray(1));
  const [metaindex, index] = [handleAt(cursor), handleAt(cursor)];
  const others = [...entriesOf(await blocks.content(metaindex)).values()];
  const handles = handlesIn(await blocks.content(index));
  for (const handle of [...handles, ...others.map((value) => handleAt(new ByteCursor(value)))]) {
    if (!blocks.has(handle)) await blocks.load(handle.at, handle.bytes + TRAILER_BYTES);
    blocks.checked(handle);
  }
}

function handleAt(cursor: ByteCursor): Handle {
  return { at: cursor.varint(), bytes: cursor.varint() };
}

/** Each entry of an index is a restart point, so it has a whole key and a whole handle. */
function handlesIn(index: Buffer): Handle[] {
  const handles: Handle[] = [];
  const end = endOfEntries(index);
  for (const cursor = new ByteCursor(index); cursor.at < end; ) {
    if (cursor.varint() !== 0) throw new RangeError('the index has another format');
    cursor.take(cursor.varint());
    handles.push(handleAt(cursor));
  }
  return handles;
}

/** Reads a table through one buffer. Its methods throw a `RangeError` at damage. */
class Blocks {
  private buffer = Buffer.allocUnsafe(SLICE_BYTES);
  private from = 0;
  private to = 0;

  constructor(
    private readonly file: FileHandle,
    readonly size: number,
  ) {}

  has({ at, bytes }: Handle): boolean {
    return at >= this.from && at + bytes + TRAILER_BYTES <= this.to;
  }

  /** Fills the buffer from this offset on, and returns its first bytes. */
  async load(at: number, bytes: number): Promise<Buffer> {
    if (!(at >= 0 && at + bytes <= this.size)) throw new RangeError('the table has no such block');
    if (bytes > this.buffer.length) this.buffer = Buffer.allocUnsafe(bytes);
    const { bytesRead } = await this.file.read(this.buffer, 0, Math.max(bytes, SLICE_BYTES), at);
    [this.from, this.to] = [at, at + bytesRead];
    return this.buffer.subarray(0, bytes);
  }

  /** Returns a loaded block with its byte for the compression. */
  checked({ at, bytes }: Handle): Buffer {
    const end = at - this.from + bytes + 1;
    const block = this.buffer.subarray(at - this.from, end);
    if (maskedCrc32c(block) !== this.buffer.readUInt32LE(end)) throw new RangeError('a checksum is wrong');
    return block;
  }

  async content(handle: Handle): Promise<Buffer> {
    await this.load(handle.at, handle.bytes + TRAILER_BYTES);
    const block = this.checked(handle);
    return block.at(-1) === SNAPPY ? expandSnappy(block) : Buffer.from(block.subarray(0, -1));
  }
}

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { ByteCursor, entriesOf, FOOTER_BYTES, MAGIC } from './table-format.js';

/** The metadata blocks that are read here take about 1 KB, so a block longer than this is damaged. */
const MOST_BLOCK_BYTES = 64 * 1024;

/** The memory that an open table needs for its reader and properties, in addition to its index and filter. */
export const READER_BYTES = 16 * 1024;

/**
 * Estimates the memory of an open table from the sizes of its index and filter. Returns undefined if the file
 * is incomplete, damaged or deleted.
 */
export function tableMemory(path: string): number | undefined {
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    const footer = readAt(file, fstatSync(file).size - FOOTER_BYTES, FOOTER_BYTES);
    if (!footer.subarray(-MAGIC.length).equals(MAGIC)) return undefined;
    const blocks = readBlock(file, footer.subarray(1));
    const properties = readBlock(file, blocks.get('rocksdb.properties')!);
    const sizeOf = (part: string): number => new ByteCursor(properties.get(`rocksdb.${part}.size`)!).varint();
    return READER_BYTES + sizeOf('index') + sizeOf('filter');
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function readAt(file: number, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(Math.min(length, MOST_BLOCK_BYTES));
  if (position < 0 || readSync(file, bytes, 0, bytes.length, position) !== length)
    throw new RangeError('the table has no such block');
  return bytes;
}

/** Reads the entries of an uncompressed block. `handle` starts with the block's offset and length. */
function readBlock(file: number, handle: Buffer): Map<string, Buffer> {
  const place = new ByteCursor(handle);
  return entriesOf(readAt(file, place.varint(), place.varint()));
}

// The parts of a table file, as defined in RocksDB's `table/format.h`. A file has blocks and a footer:
//
//     block:   bytes | compression:u8 | masked crc32c:u32 of both
//     footer:  kind of checksum:u8 | handles of metaindex and index | zeros | version:u32 | magic

export const FOOTER_BYTES = 53;
export const MAGIC = Buffer.from('f7cff485b741e288', 'hex');

/** Returns where a block's entries end, and its table of restart points begins. */
export function endOfEntries(block: Buffer): number {
  return block.length - 4 * (1 + block.readUInt32LE(block.length - 4));
}

/** Reads the entries of an uncompressed block. Each key is a suffix to a prefix of the previous key. */
export function entriesOf(block: Buffer): Map<string, Buffer> {
  const end = endOfEntries(block);
  const entries = new Map<string, Buffer>();
  const cursor = new ByteCursor(block);
  for (let name = ''; cursor.at < end; ) {
    const [shared, own, valueBytes] = [cursor.varint(), cursor.varint(), cursor.varint()];
    name = name.slice(0, shared) + cursor.take(own).latin1Slice();
    entries.set(name, cursor.take(valueBytes));
  }
  return entries;
}

export class ByteCursor {
  at = 0;

  constructor(private readonly bytes: Buffer) {}

  /** Reads a variable-length integer. Throws if the buffer ends first. */
  varint(): number {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  take(length: number): Buffer {
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}

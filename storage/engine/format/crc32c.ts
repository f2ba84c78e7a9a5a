import { nativeCrc } from '../../values/index.js';

/** The Castagnoli polynomial, bit-reversed. Node.js has only the other CRC32. */
const POLYNOMIAL = 0x82f63b78;
/** RocksDB rotates a checksum and adds this number before it stores it. */
const MASK_DELTA = 0xa282ead8;

/** Entry `256 * n + byte` is the remainder of that byte followed by n zeros, for eight bytes at a step. */
const TABLE = new Int32Array(8 * 256);
for (let i = 0; i < TABLE.length; i++) {
  let crc = i < 256 ? i : TABLE[i - 256];
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  TABLE[i] = crc;
}

/** Returns the CRC-32C of the bytes, which RocksDB uses in its logs and tables. */
export function crc32c(bytes: Buffer): number {
  return nativeCrc()?.crc32c(bytes) ?? crc32cByTable(bytes);
}

function crc32cByTable(bytes: Buffer): number {
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const { length } = bytes;
  let crc = -1;
  let at = 0;
  for (; at + 8 <= length; at += 8) {
    crc ^= words.getInt32(at, true);
    const next = words.getInt32(at + 4, true);
    crc =
      TABLE[1792 + (crc & 0xff)] ^
      TABLE[1536 + ((crc >>> 8) & 0xff)] ^
      TABLE[1280 + ((crc >>> 16) & 0xff)] ^
      TABLE[1024 + (crc >>> 24)] ^
      TABLE[768 + (next & 0xff)] ^
      TABLE[512 + ((next >>> 8) & 0xff)] ^
      TABLE[256 + ((next >>> 16) & 0xff)] ^
      TABLE[next >>> 24];
  }
  for (; at < bytes.length; at++) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]) & 0xff];
  return ~crc >>> 0;
}

/** Returns the checksum in the form in which RocksDB stores it. */
export function maskedCrc32c(bytes: Buffer): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

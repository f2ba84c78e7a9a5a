import { crc32, keepBuffer, LONG_BYTES, takeBuffer } from '../values/index.js';

export const CRC_BYTES = 4;

/** For each long buffer from `newContent`, the same memory with the room for its checksum. */
const rows = new WeakMap<Buffer, Buffer>();

/**
 * Allocates the content of a row. If it is long, `checked` shares its memory (`keepBuffer`) and makes no
 * copy.
 */
export function newContent(bytes: number): Buffer {
  if (bytes <= LONG_BYTES) return Buffer.allocUnsafe(bytes);
  const row = takeBuffer(CRC_BYTES + bytes);
  const content = row.subarray(CRC_BYTES);
  rows.set(content, row);
  return content;
}

/** Prefixes a row's content with its CRC-32, so that damage can be detected. */
export function checked(body: Buffer): Buffer {
  const shared = body.length > LONG_BYTES ? rows.get(body) : undefined;
  const value = shared === undefined ? Buffer.allocUnsafe(CRC_BYTES + body.length) : keepBuffer(shared);
  value.writeUInt32BE(crc32(body));
  if (shared === undefined) value.set(body, CRC_BYTES);
  return value;
}

/** Verifies a value made by `checked` and returns its content. Returns undefined if the value is damaged. */
export function verifiedContent(value: Buffer): Buffer | undefined {
  if (value.length < CRC_BYTES) return undefined;
  const body = value.subarray(CRC_BYTES);
  return crc32(body) === value.readUInt32BE(0) ? body : undefined;
}

/** Thrown when a row that the node cannot run without is damaged. */
export class DamagedRow extends Error {
  constructor(what: string) {
    super(`the database is damaged: the entry that holds ${what} was corrupt when read from the disk`);
  }
}

/** Encodes a value as JSON with a checksum. */
export function jsonRow(value: unknown): Buffer {
  return checked(Buffer.from(JSON.stringify(value)));
}

/**
 * Parses a row made by `jsonRow`, or an older JSON row without a checksum. Returns undefined if the row is
 * damaged.
 */
export function parseJsonRow(row: Buffer): unknown {
  const body = verifiedContent(row);
  try {
    return JSON.parse((body ?? row).toString());
  } catch {
    return undefined;
  }
}

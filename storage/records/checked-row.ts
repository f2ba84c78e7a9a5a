import zlib from 'node:zlib';

export const CRC_BYTES = 4;

/** Prefixes a row's content with its CRC-32, so that damage can be detected. */
export function checked(body: Buffer): Buffer {
  const value = Buffer.allocUnsafe(CRC_BYTES + body.length);
  value.set(body, value.writeUInt32BE(zlib.crc32(body)));
  return value;
}

/** Verifies a value made by `checked` and returns its content. Returns undefined if the value is damaged. */
export function verifiedContent(value: Buffer): Buffer | undefined {
  if (value.length < CRC_BYTES) return undefined;
  const body = value.subarray(CRC_BYTES);
  return zlib.crc32(body) === value.readUInt32BE(0) ? body : undefined;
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

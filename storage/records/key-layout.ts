import { type LargeValueOriginKey, ScratchBuffers } from '../values/index.js';

/**
 * The prefixes of the engine's single key space. Data is ordered by slot, then database, then key hash. So a
 * slot is one key range, as is each leaf of its Merkle tree, and a SCAN cursor (slot, hash) needs no state.
 *
 *     'd' slot:u16 db:u8 hash:u32 key
 *         The key's record. This row key is called the data key.
 *     'x' expireAt:f64 <data key>
 *         The expiry index, with empty values. A row may be earlier than its key's expiry.
 *     't' since:f64 <data key>
 *         The index of tombstones and long contexts. The value is the newest version's HLC, as f64.
 *     'm' name
 *         Metadata of this node: clock lease, flush marks, members.
 *     'm' 'fork ' <body prefix>
 *         A fork may have left rows in this body. The value is the data key of the body's record.
 *     'h' length:u16 name <data key>
 *         A hint: the named member lacks the key's newest record. The value is sinceMs:f64 order:f64.
 *     'q' <data key>
 *         A quarantined record: since:f64, then the damaged bytes.
 *     'e' slot:u16 db:u8 hash:u32 body:u48 0x80 row:u48
 *         A page or journal row of a large value. The key's record names the body. Slot, database and
 *         hash are those of the key for which the body was first written.
 *     'e' slot:u16 db:u8 hash:u32 body:u48 place:u32 name
 *         One element of a large collection, in folders before format 4. See `migrations/element-rows.ts`.
 *     'g' <body prefix>
 *         The body is to be deleted. The value lists its row numbers, or is empty.
 *     'g' <body prefix> row:u48
 *         Lists the rows freed by the checkpoint that ended the journal beginning at this row.
 *     'i' set:u48 name key
 *         A row that is derived from the key's record. See `derived-set.ts`.
 */
const DATA = 0x64;
const EXPIRY = 0x78;
const TOMBSTONES = 0x74;
const META = 0x6d;
const HINT = 0x68;
const QUARANTINE = 0x71;
const ELEMENT = 0x65;
const DROPPED = 0x67;
const DERIVED = 0x69;

/**
 * The keys of empty rows that stand between the kinds of rows, outside every range that is read. RocksDB's
 * binding ends a walk only at a live row beyond its range, and reads all deleted rows on the way there.
 */
export const KEY_RANGE_SENTINEL_ROW_KEYS: readonly Buffer[] = ['d\xff', 'f', 'j', 'r', 't\xff', 'v', 'y'].map(
  (key) => Buffer.from(key, 'latin1'),
);

export { SLOTS } from '../values/index.js';
/**
 * The number of the internal database, in which the consensus layer keeps its own keys. Flushes never touch
 * it.
 */
export const INTERNAL_DB = 16;
/** The maximum number of stored databases, including the internal one. */
export const MAX_STORED_DATABASES = 256;

/**
 * Returns the stored numbers of the first `count` client databases, ignoring SWAPDB. They skip the internal
 * database.
 */
export function storedClientDatabaseNumbers(count: number): number[] {
  return Array.from({ length: count }, (_, db) => (db < INTERNAL_DB ? db : db + 1));
}

/** The length of the prefix that precedes the user's key in a data key. */
export const DATA_KEY_PREFIX_BYTES = 8;
/** In the expiry and tombstone indexes, the kind of row and a time precede the data key. */
const TIME_PREFIX_BYTES = 9;

/** Writes a data key at `offset` and returns the end offset. `hash` is the key's `fnv1a`. */
export function writeDataKey(
  out: Buffer,
  offset: number,
  slot: number,
  db: number,
  hash: number,
  key: string,
): number {
  out[offset] = DATA;
  out.writeUInt16BE(slot, offset + 1);
  out[offset + 3] = db;
  out.writeUInt32BE(hash, offset + 4);
  return offset + DATA_KEY_PREFIX_BYTES + out.latin1Write(key, offset + DATA_KEY_PREFIX_BYTES);
}

export function dataKey(slot: number, db: number, hash: number, key: string): Buffer {
  const out = Buffer.allocUnsafe(DATA_KEY_PREFIX_BYTES + key.length);
  writeDataKey(out, 0, slot, db, hash, key);
  return out;
}

/**
 * Builds data keys in a reused buffer, for callers that copy them at once. Allocating a buffer costs more
 * than writing the key.
 */
export class DataKeyScratch {
  private readonly slices = new ScratchBuffers();

  /** Returns the data key in a buffer that is valid until the next call. */
  write(slot: number, db: number, hash: number, key: string): Buffer {
    const out = this.slices.blank(DATA_KEY_PREFIX_BYTES + key.length);
    writeDataKey(out, 0, slot, db, hash, key);
    return out;
  }

  /** Like `write`, for the key's row in the expiry index. */
  writeExpiry(expireAt: number, { slot, db, hash, key }: DataKey): Buffer {
    const out = this.slices.blank(TIME_PREFIX_BYTES + DATA_KEY_PREFIX_BYTES + key.length);
    out[0] = EXPIRY;
    writeDataKey(out, out.writeDoubleBE(expireAt, 1), slot, db, hash, key);
    return out;
  }
}

export interface DataKey {
  readonly slot: number;
  readonly db: number;
  readonly hash: number;
  readonly key: string;
}

/** Parses the data key that runs from `offset` to the end of `bytes`. */
export function parseDataKey(bytes: Buffer, offset = 0): DataKey {
  return {
    slot: bytes.readUInt16BE(offset + 1),
    db: bytes[offset + 3],
    hash: bytes.readUInt32BE(offset + 4),
    key: bytes.latin1Slice(offset + DATA_KEY_PREFIX_BYTES),
  };
}

/**
 * Returns the lowest possible data key for this slot, database and hash. A `slot` of SLOTS gives the end of
 * all data.
 */
export function lowestDataKey(slot: number, db = 0, hash = 0): Buffer {
  const out = Buffer.alloc(DATA_KEY_PREFIX_BYTES);
  out[0] = DATA;
  out.writeUInt16BE(slot, 1);
  out[3] = db;
  out.writeUInt32BE(hash, 4);
  return out;
}

/** Returns the row key under which a data key is filed in the expiry index. */
export function expiryIndexKey(expireAt: number, dataKeyBytes: Buffer): Buffer {
  return timedKey(EXPIRY, expireAt, dataKeyBytes);
}

export function parseExpiryIndexKey(bytes: Buffer): { expireAt: number; data: DataKey } {
  return { expireAt: bytes.readDoubleBE(1), data: parseDataKey(bytes, TIME_PREFIX_BYTES) };
}

/** Returns the range of expiry index rows with times from `from` to `now`, inclusive (Unix ms). */
export function expiryIndexRange(now: number, from = 0): KeyRange {
  return { from: timedKey(EXPIRY, from, NO_KEY), to: timedRange(EXPIRY, now).to };
}

/**
 * Returns the row key in the tombstone index for a record that has been collectable (`collectable.ts`) from
 * `since` on (Unix ms).
 */
export function tombstoneIndexKey(since: number, dataKeyBytes: Buffer): Buffer {
  return timedKey(TOMBSTONES, since, dataKeyBytes);
}

/** Extracts the data key from a row key of the tombstone index. */
export function parseTombstoneIndexKey(bytes: Buffer): DataKey {
  return parseDataKey(bytes, TIME_PREFIX_BYTES);
}

/** Extracts the slot from a row key of the tombstone index. */
export function slotOfTombstoneIndexKey(row: Buffer): number {
  return row.readUInt16BE(TIME_PREFIX_BYTES + 1);
}

/** Extracts the time (Unix ms) from a row key of the tombstone index. */
export function timeOfTombstoneIndexKey(tombstoneRow: Buffer): number {
  return tombstoneRow.readDoubleBE(1);
}

/** Returns the range of tombstone index rows with times from `from` to `until`, inclusive (Unix ms). */
export function tombstoneIndexRange(until: number, from = 0): KeyRange {
  return { from: timedKey(TOMBSTONES, from, NO_KEY), to: timedRange(TOMBSTONES, until).to };
}

const NO_KEY = Buffer.alloc(0);

/** Builds a row key that sorts by time. Times are positive, so the bytes of a double sort like the number. */
function timedKey(prefix: number, time: number, dataKeyBytes: Buffer): Buffer {
  const out = Buffer.allocUnsafe(TIME_PREFIX_BYTES + dataKeyBytes.length);
  out[0] = prefix;
  out.writeDoubleBE(time, 1);
  out.set(dataKeyBytes, TIME_PREFIX_BYTES);
  return out;
}

interface KeyRange {
  readonly from: Buffer;
  readonly to: Buffer;
}

function timedRange(prefix: number, until: number): KeyRange {
  const from = Buffer.from([prefix]);
  const to = Buffer.alloc(TIME_PREFIX_BYTES + 1);
  to[0] = prefix;
  to.writeDoubleBE(until, 1);
  to[TIME_PREFIX_BYTES] = 0xff;
  return { from, to };
}

export function nodeMetadataRowKey(name: string): Buffer {
  return Buffer.from(`${String.fromCharCode(META)}${name}`, 'latin1');
}

/** Returns the row key of the hint that the member `target` lacks this key's newest record. */
export function hintKey(target: string, dataKeyBytes: Buffer): Buffer {
  const out = Buffer.allocUnsafe(3 + target.length + dataKeyBytes.length);
  out[0] = HINT;
  out.writeUInt16BE(target.length, 1);
  out.latin1Write(target, 3);
  dataKeyBytes.copy(out, 3 + target.length);
  return out;
}

export function parseHintKey(bytes: Buffer): { target: string; data: DataKey } {
  const end = 3 + bytes.readUInt16BE(1);
  return { target: bytes.latin1Slice(3, end), data: parseDataKey(bytes, end) };
}

/** Returns the key range of all hints. */
export function allHintsRowRange(): KeyRange {
  return { from: Buffer.from([HINT]), to: Buffer.from([HINT + 1]) };
}

export function quarantineKey(dataKeyBytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from([QUARANTINE]), dataKeyBytes]);
}

/** Returns the key range of all quarantined records. */
export function quarantinedRowsRange(): KeyRange {
  return { from: Buffer.from([QUARANTINE]), to: Buffer.from([QUARANTINE + 1]) };
}

/** The length of the prefix that all row keys of one body share. */
const BODY_BYTES = 8 + 6;

/** Returns the prefix that all row keys of one body share. */
export function largeValueRowPrefix({ slot, db, hash }: Omit<DataKey, 'key'>, body: number): Buffer {
  // A cached body keeps its prefix, which from Node's pool would keep a whole slab of 64 KB in memory.
  const out = Buffer.alloc(BODY_BYTES);
  out[0] = ELEMENT;
  out.writeUInt16BE(slot, 1);
  out[3] = db;
  out.writeUInt32BE(hash, 4);
  out.writeUIntBE(body, 8, 6);
  return out;
}

/**
 * The byte that follows the body's prefix in the key of a page or journal row. The old format's element rows
 * never have it there, because their `place` has only 31 bits.
 */
const PAGE = 0x80;

/**
 * Returns the slot, database and hash in a body's row prefix if they differ from those of `key`, as after
 * `RENAME`. Otherwise returns undefined.
 */
export function largeValueOriginIfRenamed(prefix: Buffer, key: DataKey): LargeValueOriginKey | undefined {
  const { slot, db, hash } = parseDataKey(prefix);
  return slot === key.slot && db === key.db && hash === key.hash ? undefined : { slot, db, hash };
}

export function pageKey(body: Buffer, row: number): Buffer {
  const out = Buffer.allocUnsafe(BODY_BYTES + 7);
  out.set(body);
  out[BODY_BYTES] = PAGE;
  out.writeUIntBE(row, BODY_BYTES + 1, 6);
  return out;
}

export function rowNumberOfPageKey(bytes: Buffer): number {
  return bytes.readUIntBE(BODY_BYTES + 1, 6);
}

const FORK = nodeMetadataRowKey('fork ');

/**
 * Returns the key of the marker row which records that this body may have rows that no record refers to yet:
 * those of a fork (a second version) or of an unfinished checkpoint.
 */
export function orphanPagesMarkerKey(body: Buffer): Buffer {
  return Buffer.concat([FORK, body]);
}

export function parseOrphanPagesMarkerKey(bytes: Buffer): { prefix: Buffer; body: number } {
  return parsePendingDeletionKey(bytes.subarray(FORK.length - 1));
}

export function orphanPagesMarkerRange(): KeyRange {
  return { from: FORK, to: orphanPagesMarkerKey(Buffer.from([ELEMENT + 1])) };
}

/** Returns the key range of all rows of one body. */
export function largeValueRowRange(body: Buffer): KeyRange {
  return { from: body, to: Buffer.concat([body, BEHIND_ALL_PLACES]) };
}

/** Returns the key range of the rows of all bodies. */
export function allLargeValueRowsRange(): KeyRange {
  return { from: Buffer.from([ELEMENT]), to: Buffer.from([ELEMENT + 1]) };
}

const BEHIND_ALL_PLACES = Buffer.alloc(5, 0xff);

/** Returns the key of the marker row that schedules a whole body for deletion. */
export function largeValueDeletionKey(body: Buffer): Buffer {
  return Buffer.concat([Buffer.from([DROPPED]), body]);
}

/**
 * Returns the key of the marker row that lists the rows freed by a checkpoint. `journal` is the first row of
 * the journal that the checkpoint ends.
 */
export function freedPagesDeletionKey(body: Buffer, journal: number): Buffer {
  const out = Buffer.concat([largeValueDeletionKey(body), Buffer.alloc(6)]);
  out.writeUIntBE(journal, 1 + BODY_BYTES, 6);
  return out;
}

/** Extracts the body's prefix and number from a `largeValueDeletionKey` or a `freedPagesDeletionKey`. */
export function parsePendingDeletionKey(bytes: Buffer): { prefix: Buffer; body: number } {
  const prefix = Buffer.alloc(BODY_BYTES);
  bytes.copy(prefix, 0, 1);
  return { prefix, body: prefix.readUIntBE(8, 6) };
}

export function pendingDeletionRange(): KeyRange {
  return { from: Buffer.from([DROPPED]), to: Buffer.from([DROPPED + 1]) };
}

export const DERIVED_PREFIX_BYTES = 7;

/** Returns the bytes with which all rows of a derived set begin. */
export function derivedRowSetPrefix(set: number): string {
  const out = Buffer.alloc(DERIVED_PREFIX_BYTES, DERIVED);
  out.writeUIntBE(set, 1, 6);
  return out.latin1Slice();
}

export function allDerivedRowsRange(): KeyRange {
  return { from: Buffer.from([DERIVED]), to: Buffer.from([DERIVED + 1]) };
}

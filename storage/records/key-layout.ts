import { type Origin, Slices } from '../values/index.js';

/**
 * Where things lie in the engine's one key space. Data is ordered by slot, then database, then the key's hash, so that a
 * slot is one key range, a leaf of its Merkle tree will be one key range, and a SCAN cursor (slot, hash) needs no state.
 *
 *     'd' slot:u16 db:u8 hash:u32 key    -> record
 *     'x' expireAt:f64 <the data key>    -> nothing: the expiry index; a row may be earlier than its key's expiry
 *     't' since:f64 <the data key>       -> newest:f64: the index of tombstones and of long contexts; `newest` is the reading of the first version's dot
 *     'm' name                           -> small facts of this node (clock lease, flush marks, members)
 *     'm' 'fork ' <a body's prefix>      -> the data key of its record: a fork may have left rows in that body
 *     'h' length:u16 name <the data key> -> sinceMs:f64 order:f64: the member of this name lacks the key's newest record
 *     'q' <the data key>                 -> since:f64 and the damaged bytes that were its record
 *     'e' slot:u16 db:u8 hash:u32 body:u48 0x80 row:u48   -> a page or journal row of a large collection; its key's record names the body.
 *                                                          Slot, database and hash are those of the key for which the body was first written.
 *     'e' slot:u16 db:u8 hash:u32 body:u48 place:u32 name -> one of its elements, in folders before format 4
 *     'g' <such a row's key up to the body>               -> that body is to be dropped: the numbers of its rows, or nothing
 *     'g' <the same> row:u48                              -> the rows that the checkpoint after that row has freed
 */
const DATA = 0x64;
const EXPIRY = 0x78;
const TOMBSTONES = 0x74;
const META = 0x6d;
const HINT = 0x68;
const QUARANTINE = 0x71;
const ELEMENT = 0x65;
const DROPPED = 0x67;

export { SLOTS } from '../values/index.js';
/** The stored database that registers keep for themselves. No flush reaches it. */
export const INTERNAL_DB = 16;
/** The most stored databases, the internal one included. */
export const DATABASES = 256;

/** The stored databases behind the first `count` numbers of clients, unless they were swapped. */
export function storedDatabases(count: number): number[] {
  return Array.from({ length: count }, (_, db) => (db < INTERNAL_DB ? db : db + 1));
}

/** Bytes in front of the key in a data key. */
export const DATA_PREFIX_BYTES = 8;

/** Writes the data key (`hash` is the key's `fnv1a`) at `offset` and returns its end. */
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
  return offset + DATA_PREFIX_BYTES + out.latin1Write(key, offset + DATA_PREFIX_BYTES);
}

export function dataKey(slot: number, db: number, hash: number, key: string): Buffer {
  const out = Buffer.allocUnsafe(DATA_PREFIX_BYTES + key.length);
  writeDataKey(out, 0, slot, db, hash, key);
  return out;
}

/** Data keys for those who copy them: making a buffer for each costs more than writing the key. */
export class DataKeyScratch {
  private readonly slices = new Slices();

  /** Valid until the next call. */
  write(slot: number, db: number, hash: number, key: string): Buffer {
    const out = this.slices.blank(DATA_PREFIX_BYTES + key.length);
    writeDataKey(out, 0, slot, db, hash, key);
    return out;
  }
}

export interface DataKey {
  readonly slot: number;
  readonly db: number;
  readonly hash: number;
  readonly key: string;
}

/** Reads a data key standing at `offset` of `bytes` (to its end). */
export function parseDataKey(bytes: Buffer, offset = 0): DataKey {
  return {
    slot: bytes.readUInt16BE(offset + 1),
    db: bytes[offset + 3],
    hash: bytes.readUInt32BE(offset + 4),
    key: bytes.latin1Slice(offset + DATA_PREFIX_BYTES),
  };
}

/** The first possible data key at or after this place. `slot` may be SLOTS: the end of all data. */
export function dataKeyFrom(slot: number, db = 0, hash = 0): Buffer {
  const out = Buffer.alloc(DATA_PREFIX_BYTES);
  out[0] = DATA;
  out.writeUInt16BE(slot, 1);
  out[3] = db;
  out.writeUInt32BE(hash, 4);
  return out;
}

/** The expiry index row of a data key. */
export function expiryKey(expireAt: number, dataKeyBytes: Buffer): Buffer {
  return timedKey(EXPIRY, expireAt, dataKeyBytes);
}

export function parseExpiryKey(bytes: Buffer): { expireAt: number; data: DataKey } {
  return { expireAt: bytes.readDoubleBE(1), data: parseDataKey(bytes, 9) };
}

/** All rows of the expiry index that are due at `now` (Unix ms), but for those of times before `from`. */
export function expiryRange(now: number, from = 0): KeyRange {
  return { from: timedKey(EXPIRY, from, NO_KEY), to: timedRange(EXPIRY, now).to };
}

/** The tombstone index row of a data key whose record can be collected (`collectable.ts`) since then (Unix ms). */
export function tombstoneKey(since: number, dataKeyBytes: Buffer): Buffer {
  return timedKey(TOMBSTONES, since, dataKeyBytes);
}

/** The data key that a row of the tombstone index is about. */
export function parseTombstoneKey(bytes: Buffer): DataKey {
  return parseDataKey(bytes, 9);
}

/** The time of a row of the tombstone index. */
export function sinceOf(tombstoneRow: Buffer): number {
  return tombstoneRow.readDoubleBE(1);
}

/** All rows of the tombstone index up to that time (Unix ms), but for those of times before `from`. */
export function tombstoneRange(until: number, from = 0): KeyRange {
  return { from: timedKey(TOMBSTONES, from, NO_KEY), to: timedRange(TOMBSTONES, until).to };
}

const NO_KEY = Buffer.alloc(0);

/** A row ordered by time. Times are positive, so the bytes of a double sort like the number. */
function timedKey(prefix: number, time: number, dataKeyBytes: Buffer): Buffer {
  const out = Buffer.allocUnsafe(9 + dataKeyBytes.length);
  out[0] = prefix;
  out.writeDoubleBE(time, 1);
  dataKeyBytes.copy(out, 9);
  return out;
}

interface KeyRange {
  readonly from: Buffer;
  readonly to: Buffer;
}

function timedRange(prefix: number, until: number): KeyRange {
  const from = Buffer.from([prefix]);
  const to = Buffer.alloc(10);
  to[0] = prefix;
  to.writeDoubleBE(until, 1);
  to[9] = 0xff;
  return { from, to };
}

export function metaKey(name: string): Buffer {
  return Buffer.from(`${String.fromCharCode(META)}${name}`, 'latin1');
}

/** The hint for a member about a key. */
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

/** All hints. */
export function hintRange(): KeyRange {
  return { from: Buffer.from([HINT]), to: Buffer.from([HINT + 1]) };
}

export function quarantineKey(dataKeyBytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from([QUARANTINE]), dataKeyBytes]);
}

/** All that is in quarantine. */
export function quarantineRange(): KeyRange {
  return { from: Buffer.from([QUARANTINE]), to: Buffer.from([QUARANTINE + 1]) };
}

/** Bytes in front of the place in an element's key. */
const BODY_BYTES = 8 + 6;

/** What the rows of all elements of one body begin with. */
export function bodyKey({ slot, db, hash }: Omit<DataKey, 'key'>, body: number): Buffer {
  const out = Buffer.allocUnsafe(BODY_BYTES);
  out[0] = ELEMENT;
  out.writeUInt16BE(slot, 1);
  out[3] = db;
  out.writeUInt32BE(hash, 4);
  out.writeUIntBE(body, 8, 6);
  return out;
}

/** Places have 31 bits, so no element's key begins like this. */
const PAGE = 0x80;

/** The origin of a body whose rows were written for another key than this one; otherwise undefined. */
export function foreignOrigin(prefix: Buffer, key: DataKey): Origin | undefined {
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

export function rowOfPage(bytes: Buffer): number {
  return bytes.readUIntBE(BODY_BYTES + 1, 6);
}

const FORK = metaKey('fork ');

/** The row that says that a fork writes into a body. */
export function forkKey(body: Buffer): Buffer {
  return Buffer.concat([FORK, body]);
}

export function parseForkKey(bytes: Buffer): { prefix: Buffer; body: number } {
  return parseDroppedKey(bytes.subarray(FORK.length - 1));
}

export function forkRange(): KeyRange {
  return { from: FORK, to: forkKey(Buffer.from([ELEMENT + 1])) };
}

export function parseElementKey(bytes: Buffer): { place: number; name: string } {
  return { place: bytes.readUInt32BE(BODY_BYTES), name: bytes.latin1Slice(BODY_BYTES + 4) };
}

/** All elements of a body. */
export function elementRange(body: Buffer): KeyRange {
  return { from: body, to: Buffer.concat([body, BEHIND_ALL_PLACES]) };
}

/** The elements of all bodies. */
export function allElements(): KeyRange {
  return { from: Buffer.from([ELEMENT]), to: Buffer.from([ELEMENT + 1]) };
}

const BEHIND_ALL_PLACES = Buffer.alloc(5, 0xff);

/** The row that says that a body is to be dropped. */
export function droppedKey(body: Buffer): Buffer {
  return Buffer.concat([Buffer.from([DROPPED]), body]);
}

/** The row that lists the rows which a checkpoint frees. `journal` is the first row of the journal that it ends. */
export function freedKey(body: Buffer, journal: number): Buffer {
  const out = Buffer.concat([droppedKey(body), Buffer.alloc(6)]);
  out.writeUIntBE(journal, 1 + BODY_BYTES, 6);
  return out;
}

/** The body that either kind of row is about. */
export function parseDroppedKey(bytes: Buffer): { prefix: Buffer; body: number } {
  const prefix = Buffer.alloc(BODY_BYTES);
  bytes.copy(prefix, 0, 1);
  return { prefix, body: prefix.readUIntBE(8, 6) };
}

export function droppedRange(): KeyRange {
  return { from: Buffer.from([DROPPED]), to: Buffer.from([DROPPED + 1]) };
}

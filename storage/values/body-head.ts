import { HEAD, HEAD_OF_NEWER_STREAM, HEAD_OF_PAGES, HEAD_OF_SIBLING } from './collections/collection.js';
import { LargeVersion } from './collections/collection-version.js';
import type { Difference } from './collections/element.js';
import { packDifferences } from './collections/element-row.js';
import type { Context } from './context.js';
import type { KeyRecord, Version } from './key-record.js';
import { SingleRecord } from './single-record.js';
import { isCollection } from './version-type.js';
import { WRITER_BYTES, type WriterTable } from './writers.js';

/**
 * In the place of a payload: the collection lies in rows of its own, a *body*. Only on the disk, never sent. Numbered with the layouts of
 * `collection.ts`, and begins with the same figures: frozen.
 *
 *     u8 layout | f64 oldest reading | f64 first expiry, or 0 | u48 body | u32 elements | u32 checksum | u16 writers, per writer: 18 bytes id, f64 hlc
 *
 * The layout has `EMPTIED` added if the key's versions together leave no element of this type. It has `MOVED` added if
 * the rows were written for another key. Then that key's `Origin` follows the context: u16 slot, u8 db, u32 hash.
 *
 * Concurrent versions that were made of each other share one body, which holds the newest. Behind the head of that one follow five u48: the four numbers of `Pages`, and the length of
 * the payload that the head stands for. Behind the head of each other one follows what differs in it (`element-row.ts`).
 */
const EMPTIED = 0x80;
const MOVED = 0x40;
const FLAGS = EMPTIED | MOVED;
const ORIGIN_BYTES = 7;
const BODY_AT = 1 + 8 + 8;
const HEAD_BYTES = BODY_AT + 6 + 4 + 4 + 2;
const NUMBER_BYTES = 6;
const PAGES_BYTES = 5 * NUMBER_BYTES;

/** The rows of a paged body, by their numbers. */
export interface Pages {
  readonly root: number;
  /** Of a sorted set's tree by score; otherwise 0. */
  readonly scoreRoot: number;
  /** The first row of the journal, which ends before `next`. */
  readonly journal: number;
  /** No row has this number yet, nor a higher one. */
  readonly next: number;
}

/** The part of a key that the names of its body's rows begin with. */
export interface Origin {
  readonly slot: number;
  readonly db: number;
  readonly hash: number;
}

/** What a head says of its body. */
export interface Head {
  readonly body: number;
  /** undefined: the rows were written for this key. */
  readonly origin: Origin | undefined;
  readonly elements: number;
  /** See `Sum`: with the number of elements it shows that no row is missing. */
  readonly checksum: number;
  readonly context: Context;
  /** From the body; empty: this is the version that the body holds. */
  readonly differences: Buffer;
  /** Of the version that a paged body holds. */
  readonly pages: Pages | undefined;
}

export function isHead(version: Version): boolean {
  if (version.isStringHead) return true;
  const isDecoded = version instanceof LargeVersion;
  return isCollection(version.type) && !isDecoded && isHeadLayout(version.payload.charCodeAt(0));
}

export function isHeadLayout(first: number): boolean {
  const layout = first & ~FLAGS;
  return (
    layout === HEAD_OF_SIBLING || layout === HEAD_OF_PAGES || first === HEAD || first === HEAD_OF_NEWER_STREAM
  );
}

function layoutOf({ payload }: Version): number {
  return payload.charCodeAt(0) & ~FLAGS;
}

/** Whether it is a head, and its siblings have removed all that it holds, and it all that they hold. */
export function isEmptiedHead(version: Version): boolean {
  return isHead(version) && version.payload.charCodeAt(0) >= EMPTIED;
}

/** A version whose body is elsewhere, if the record has any: preferably one that its body holds. Small versions beside it are whole. */
export function headOf(record: KeyRecord): Version | undefined {
  if (record instanceof SingleRecord) return isHead(record) ? record.siblings[0] : undefined;
  const { siblings } = record;
  return siblings.find((one) => isHead(one) && layoutOf(one) !== HEAD_OF_SIBLING) ?? siblings.find(isHead);
}

/** `rest`: the pages of the body if that holds this version; otherwise what differs in it. */
export function encodeHead(
  body: number,
  version: LargeVersion,
  rest: Pages | readonly Difference[],
  isEmptied = false,
  origin?: Origin,
): string {
  const { writers } = version;
  const { elements, context } = version.collection;
  const room = HEAD_BYTES + (context.length >> 1) * (WRITER_BYTES + 8) + (origin ? ORIGIN_BYTES : 0);
  const isInBody = 'root' in rest;
  const out = isInBody ? Buffer.allocUnsafe(room + PAGES_BYTES) : packDifferences(room, rest, writers);
  const { oldest, firstExpiry, checksum } = elements.sum;
  out[0] = (isInBody ? HEAD_OF_PAGES : HEAD_OF_SIBLING) | (isEmptied ? EMPTIED : 0) | (origin ? MOVED : 0);
  let at = out.writeDoubleBE(firstExpiry, out.writeDoubleBE(oldest, 1));
  at = out.writeInt32BE(checksum, out.writeUInt32BE(elements.size, out.writeUIntBE(body, at, 6)));
  at = out.writeUInt16BE(context.length >> 1, at);
  for (let i = 0; i < context.length; i += 2) {
    out.set(writers.bytes(context[i]), at);
    at = out.writeDoubleBE(context[i + 1], at + WRITER_BYTES);
  }
  if (origin)
    at = out.writeUInt32BE(origin.hash, out.writeUInt8(origin.db, out.writeUInt16BE(origin.slot, at)));
  if (isInBody)
    for (const number of [rest.root, rest.scoreRoot, rest.journal, rest.next, version.bytes])
      at = out.writeUIntBE(number, at, NUMBER_BYTES);
  return out.latin1Slice();
}

/** The length of the payload that a head stands for; undefined: it does not tell. */
export function bytesByHead(head: Version): number | undefined {
  if (layoutOf(head) !== HEAD_OF_PAGES) return undefined;
  return Buffer.from(head.payload.slice(-NUMBER_BYTES), 'latin1').readUIntBE(0, NUMBER_BYTES);
}

export function decodeHead({ payload }: Version, writers: WriterTable): Head {
  const bytes = Buffer.from(payload, 'latin1');
  const context: number[] = [];
  const contextEnd = HEAD_BYTES + bytes.readUInt16BE(HEAD_BYTES - 2) * (WRITER_BYTES + 8);
  for (let at = HEAD_BYTES; at < contextEnd; at += WRITER_BYTES + 8)
    context.push(writers.indexAt(bytes, at), bytes.readDoubleBE(at + WRITER_BYTES));
  const origin = (bytes[0] & MOVED) === 0 ? undefined : originAt(bytes, contextEnd);
  const end = contextEnd + (origin ? ORIGIN_BYTES : 0);
  const isPaged = (bytes[0] & ~FLAGS) === HEAD_OF_PAGES;
  const number = (i: number): number => bytes.readUIntBE(end + i * NUMBER_BYTES, NUMBER_BYTES);
  return {
    body: bytes.readUIntBE(BODY_AT, 6),
    origin,
    elements: bytes.readUInt32BE(BODY_AT + 6),
    checksum: bytes.readInt32BE(BODY_AT + 10),
    context,
    differences: bytes.subarray(isPaged ? bytes.length : end),
    pages: isPaged
      ? { root: number(0), scoreRoot: number(1), journal: number(2), next: number(3) }
      : undefined,
  };
}

function originAt(bytes: Buffer, at: number): Origin {
  return { slot: bytes.readUInt16BE(at), db: bytes[at + 2], hash: bytes.readUInt32BE(at + 3) };
}

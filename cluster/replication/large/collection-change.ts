import { largeOf, largeSiblings, type RecordEntry } from '../../../storage/records/index.js';
import {
  ChunkedString,
  type Context,
  checksumOf,
  collectionOf,
  collectionVersion,
  type Difference,
  flagged,
  isCollection,
  isHead,
  isVersionType,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  liesByName,
  makeRecord,
  type PagedType,
  packDifferences,
  readStamps,
  STAMPED,
  STAMPS_BYTES,
  STRING,
  type Stamps,
  stampsBytes,
  unpackDifferences,
  type Version,
  WRITER_BYTES,
  type WriterTable,
  writeStamps,
} from '../../../storage/values/index.js';
import { contextDominates, digestA, digestB } from '../../versions/index.js';
import { areNear, isHuge } from './huge.js';
import { ifReadable } from './readable.js';

/**
 * What a large collection has become, told to a replica that has what it was: so the bytes on the wire do not grow with the collection. It can
 * only be applied to the very record that it builds on, which the digests name.
 */
export interface CollectionChange {
  readonly baseA: number;
  readonly baseB: number;
  /** Of the new record. */
  readonly context: Context;
  readonly writer: number;
  readonly hlc: number;
  readonly type: PagedType;
  readonly expireAt: number;
  readonly stamps?: Stamps | undefined;
  /** Of the new collection. */
  readonly collectionContext: Context;
  readonly differences: readonly Difference[];
}

interface Digests {
  readonly a: number;
  readonly b: number;
}

/** In the place of the digests of a base. */
export const NO_BASE: Digests = { a: 0, b: 0 };

const CONTEXT_ENTRY_BYTES = WRITER_BYTES + 8;
const HEAD_BYTES = 4 + 8 + 1 + 2 + 8 + 8 + 2 + 2;

/**
 * The change from one record to the next; undefined: the whole record has to be sent, or is no more than that.
 *
 *     u32 crc32(rest), seeded with the key's hash | u32 a, u32 b: digest of the record before | u8 type, f64 hlc, f64 expireAt, u16 writer's place below
 *     u16 writers, per writer 18 bytes id, f64 hlc: context of the record | the same of the collection
 *     the version's stamps, if its type says so (`stamps.ts`) | the elements that differ (`element-row.ts`)
 */
export function encodeChange(
  base: KeyRecord | null,
  next: KeyRecord,
  keyHash: number,
  writers: WriterTable,
): Buffer | undefined {
  if (base !== null && base.siblings.length > 1) return encodeOnVersion(base, next, keyHash, writers);
  const [before, after] = [largeOf(base), largeOf(next)];
  if (before === undefined || after === undefined) return undefined;
  if ((before.type === STRING) !== (after.type === STRING)) return undefined;
  const [old, young] = [before.collection.elements, after.collection.elements];
  if (isHuge(next) ? !areNear(before, after) : old.areByName !== young.areByName || old.size > 2 * young.size)
    return undefined;
  const differences = ifReadable(() => old.differencesTo(young));
  if (differences === undefined) return undefined;
  const builtOn = { a: digestA(base, writers), b: digestB(base, writers) };
  return encodeDifferences(builtOn, next, differences, keyHash, writers);
}

/**
 * The same for a replica that has a certain version of `base`, whatever else its record holds. A record that only has a longer context than `base`
 * needs all of that. Older builds take such a change for one whose base they lack.
 */
export function encodeOnVersion(
  base: KeyRecord,
  next: KeyRecord,
  keyHash: number,
  writers: WriterTable,
): Buffer | undefined {
  const version = versionToBuildOn(base, next);
  if (version !== undefined) return encodeChange(alone(version), next, keyHash, writers);
  if (!haveSameVersions(base, next)) return undefined;
  return encode({ a: digestA(base, writers), b: digestB(base, writers) }, next, [], [], keyHash, writers);
}

/** Whether `encodeOnVersion` has a change for them. */
export function canBuildOn(base: KeyRecord, next: KeyRecord): boolean {
  return versionToBuildOn(base, next) !== undefined || haveSameVersions(base, next);
}

function versionToBuildOn(base: KeyRecord, next: KeyRecord): Version | undefined {
  const after = largeOf(next);
  return after && largeSiblings(base)?.find((version) => areNear(version, after));
}

function haveSameVersions({ siblings }: KeyRecord, other: KeyRecord): boolean {
  const isSame = ({ writer, hlc }: Version, i: number): boolean =>
    writer === other.siblings[i].writer && hlc === other.siblings[i].hlc;
  return siblings.length > 1 && siblings.length === other.siblings.length && siblings.every(isSame);
}

function alone(version: Version): KeyRecord {
  return makeRecord([version.writer, version.hlc], [version]);
}

/** The entry's record as it was handed to the replicas last: the next change builds on that, and not on what gathers now. */
export function lastSent({ body, record }: RecordEntry): KeyRecord | null {
  return body?.record ?? record ?? null;
}

/** The change of a side of a record (`sides.ts`), from the side of the record before that is nearest to it. */
export function encodeSide(
  before: readonly KeyRecord[],
  side: KeyRecord,
  keyHash: number,
  writers: WriterTable,
): Buffer | undefined {
  const [{ writer }] = side.siblings;
  const base = before.find((one) => largeOf(one)?.writer === writer) ?? before.at(0);
  return encodeChange(base ?? null, side, keyHash, writers);
}

/** The same, where it is known in what the record with these digests differs. `next` is large. */
export function encodeDifferences(
  builtOn: Digests,
  next: KeyRecord,
  differences: readonly Difference[],
  keyHash: number,
  writers: WriterTable,
): Buffer {
  return encode(builtOn, next, largeOf(next)!.collection.context, differences, keyHash, writers);
}

/**
 * Only which versions a record has that holds a large collection: whoever lacks them asks for the elements. It may be as it lies on the disk, without
 * these.
 */
export function encodeOffer(record: KeyRecord, keyHash: number, writers: WriterTable): Buffer {
  return encode(NO_BASE, record, [], [], keyHash, writers);
}

function encode(
  builtOn: Digests,
  next: KeyRecord,
  collectionContext: Context,
  differences: readonly Difference[],
  keyHash: number,
  writers: WriterTable,
): Buffer {
  const after = next.siblings.find(
    (one) => isCollection(one.type) || one instanceof LargeVersion || isHead(one),
  )!;
  const contexts = ((next.context.length + collectionContext.length) >> 1) * CONTEXT_ENTRY_BYTES;
  const room = HEAD_BYTES + contexts + stampsBytes(after);
  const bytes = packDifferences(room, differences, writers);
  let at = bytes.writeUInt32BE(builtOn.b, bytes.writeUInt32BE(builtOn.a, 4));
  at = bytes.writeDoubleBE(after.hlc, bytes.writeUInt8(flagged(after.type, after), at));
  at = bytes.writeUInt16BE(next.context.indexOf(after.writer) >> 1, bytes.writeDoubleBE(after.expireAt, at));
  at = writeContext(collectionContext, writers, bytes, writeContext(next.context, writers, bytes, at));
  writeStamps(after, bytes, at);
  bytes.writeUInt32BE(checksumOf(bytes.subarray(4), keyHash), 0);
  return bytes;
}

function writeContext(context: Context, writers: WriterTable, out: Buffer, start: number): number {
  let at = out.writeUInt16BE(context.length >> 1, start);
  for (let i = 0; i < context.length; i += 2) {
    out.set(writers.bytes(context[i]), at);
    at = out.writeDoubleBE(context[i + 1], at + WRITER_BYTES);
  }
  return at;
}

/** undefined: it is garbled. */
export function decodeChange(
  bytes: Buffer,
  keyHash: number,
  writers: WriterTable,
): CollectionChange | undefined {
  if (bytes.length < HEAD_BYTES + 4 || bytes.readUInt32BE(0) !== checksumOf(bytes.subarray(4), keyHash))
    return undefined;
  const type = bytes[12] & ~STAMPED;
  if (!isVersionType(type) || !(isCollection(type) || type === STRING)) return undefined;
  let at = HEAD_BYTES - 4;
  const readContext = (): Context => {
    const context: number[] = [];
    const end = at + 2 + bytes.readUInt16BE(at) * CONTEXT_ENTRY_BYTES;
    for (at += 2; at < end; at += CONTEXT_ENTRY_BYTES)
      context.push(writers.indexAt(bytes, at), bytes.readDoubleBE(at + WRITER_BYTES));
    return context;
  };
  const context = readContext();
  const collectionContext = readContext();
  const stamps = type === bytes[12] ? undefined : readStamps(bytes, at);
  if (stamps !== undefined) at += STAMPS_BYTES;
  const differences = unpackDifferences(bytes.subarray(at), liesByName(type), writers);
  if (differences === undefined) return undefined;
  return {
    baseA: bytes.readUInt32BE(4),
    baseB: bytes.readUInt32BE(8),
    context,
    writer: context[bytes.readUInt16BE(29) * 2],
    hlc: bytes.readDoubleBE(13),
    type,
    expireAt: bytes.readDoubleBE(21),
    stamps,
    collectionContext,
    differences,
  };
}

export function isOffer({ baseA, baseB }: CollectionChange): boolean {
  return baseA === NO_BASE.a && baseB === NO_BASE.b;
}

/** Whether a replica's record has seen all that the change would make of it. */
export function coversChange(record: KeyRecord | null, { context }: CollectionChange): boolean {
  return record !== null && contextDominates(record.context, context);
}

/** The record as the change leaves it; undefined: it builds on another one, or a page cannot be read. */
export function withChange(
  record: KeyRecord | null,
  change: CollectionChange,
  writers: WriterTable,
): KeyRecord | undefined {
  if (record === null) return undefined;
  const isBase = (one: KeyRecord): boolean =>
    digestA(one, writers) === change.baseA && digestB(one, writers) === change.baseB;
  const { siblings } = record;
  if (siblings.length > 1 && isBase(record)) return makeRecord(change.context, siblings);
  const version = isBase(record) ? siblings.at(0) : siblings.find((one) => isBase(alone(one)));
  if (version === undefined) return undefined;
  const { type, expireAt, collectionContext: context } = change;
  const large = treeOf(version, type, writers);
  if (large === undefined) return undefined;
  return ifReadable(() => {
    const elements = large.withDifferences(change.differences);
    const next = collectionVersion(change, type, expireAt, { context, elements }, writers);
    return makeRecord(change.context, [next]);
  });
}

/** The elements of a version that a change of this type builds on. Each replica may hold that version in another form. */
function treeOf(version: Version, type: PagedType, writers: WriterTable): LargeElements | undefined {
  const fits = type === STRING ? version.type === STRING : isCollection(version.type);
  if (!fits || liesByName(version.type) !== liesByName(type)) return undefined;
  if (version instanceof LargeVersion) return version.collection.elements;
  if (type === STRING) return ChunkedString.of(version.payload, version).elements;
  return LargeElements.of(collectionOf(version, writers).elements, liesByName(type));
}

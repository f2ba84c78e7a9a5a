import {
  advanced,
  type ChunkedString,
  chunkedVersion,
  chunksOf,
  countedFrom,
  isCollection,
  isWorthChunking,
  type KeyRecord,
  LargeVersion,
  makeRecord,
  SingleRecord,
  stampsOf,
  type TextType,
  TOMBSTONE,
  textInChunks,
  together,
  type Version,
  visible,
  type WriterTable,
  withLatestExpiry,
} from '../../storage/values/index.js';
import { edited } from './collection-edit.js';
import { type Content, unchanged } from './increment.js';
import { type NewDot, newStamps } from './new-stamps.js';
import { chunked } from './string-edit.js';
import { succeeded } from './version.js';

/**
 * Returns the content of a new version `dot` that changes only the key's expiry. The record must have a
 * visible value.
 */
export function keptUntil(
  record: KeyRecord,
  now: number,
  dot: NewDot,
  expireAt: number,
  writers: WriterTable,
): Content {
  const shown = record instanceof SingleRecord ? record : visible(record, now, writers)!;
  if (isCollection(shown.type)) return edited(record, now, dot, shown.type, [], writers, expireAt);
  const chunks = chunksOf(shown) ?? chunksToRenew(record, dot);
  if (chunks && !isNumber(record.siblings, now, dot, writers))
    return chunked(record, now, dot, chunks, expireAt, 'expiry', writers);
  const { type, payload } = unchanged(record, now, dot, writers);
  const stamps = newStamps(record, now, dot, { type, payload, expireAt }, 'expiry', writers);
  return { type, payload, expireAt, stamps };
}

/**
 * Turns a string whose expiry changes again into chunks, so that further changes do not write it to the disk.
 * A first expiry is usually the only one, and a `SET` follows.
 */
function chunksToRenew(record: KeyRecord, dot: NewDot): ChunkedString | undefined {
  if (!(record instanceof SingleRecord) || record.expireAt === 0 || !isWorthChunking(record))
    return undefined;
  return textInChunks(record.payload, dot, record.type as TextType);
}

/**
 * Finds a version whose own expiry has passed at `now`, but which stays alive because a sibling extended the
 * expiry. Returns undefined if there is none.
 */
export function outliving(record: KeyRecord, now: number, writers: WriterTable): Version | undefined {
  const { siblings } = record;
  if (siblings.length < 2 || siblings.every(({ stamps }) => stamps === undefined)) return undefined;
  return siblings.find((version) => {
    if (version.type === TOMBSTONE || version.expireAt === 0 || version.expireAt > now) return false;
    const expireAt = withLatestExpiry(version, siblings, writers)?.expireAt;
    return expireAt !== undefined && (expireAt === 0 || expireAt > now);
  });
}

/**
 * Rewrites a version that is alive only because a sibling extended its expiry (`outliving`) under the new
 * `dot`, without changing what clients see. A replica that missed the later expiry may have deleted that
 * version as expired, and only a new dot restores it there. Returns undefined if there is no such version, or
 * if it is a collection with siblings of other types, a conflict that a client must resolve.
 */
export function renewed(
  record: KeyRecord,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): KeyRecord | undefined {
  const old = outliving(record, now, writers);
  if (old === undefined) return undefined;
  const { siblings } = record;
  if (isCollection(old.type)) {
    if (!siblings.every(({ type }) => type === old.type || type === TOMBSTONE)) return undefined;
    return succeeded(record, dot, edited(record, now, dot, old.type, [], writers), writers);
  }
  // Keep the other string siblings, because the conflict policy and `KV.SIBLINGS` need them.
  const lasting = withLatestExpiry(old, siblings, writers)!;
  const next = withDot(lasting, record, now, dot, writers);
  return makeRecord(advanced(record.context, dot, writers), [next, ...siblings.filter((one) => one !== old)]);
}

/** Copies one of the record's string versions under a new dot. A long string keeps its chunks. */
function withDot(
  version: Version,
  { context }: KeyRecord,
  now: number,
  dot: NewDot,
  writers: WriterTable,
): Version {
  const head = { writer: dot.writer, hlc: dot.hlc, expireAt: version.expireAt, stamps: stampsOf(version) };
  if (!(version instanceof LargeVersion) || isNumber([version], now, dot, writers))
    return { ...head, ...unchanged(makeRecord(context, [version]), now, dot, writers) };
  // The new version replaces no sibling, so it has seen only what the old one had.
  const { context: seen } = version.collection;
  return chunkedVersion(head, version.chunks!.writtenAs(dot), advanced(seen, dot, writers), writers);
}

function isNumber(versions: readonly Version[], now: number, dot: NewDot, writers: WriterTable): boolean {
  return countedFrom(together(versions, now, writers), now, dot.mayStamp) !== undefined;
}

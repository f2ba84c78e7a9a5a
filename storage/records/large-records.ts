import {
  ChunkedString,
  chunkedVersion,
  firstVersion,
  inLargeForm,
  isCollection,
  isHead,
  isLongCollection,
  isLongText,
  type KeyRecord,
  LargeVersion,
  makeRecord,
  oldestIn,
  SingleRecord,
  type Version,
  type WriterTable,
} from '../values/index.js';

/** The only version of the record, if that is a large collection. */
export function largeOf(record: KeyRecord | null): LargeVersion | undefined {
  // Nearly every record is a single one, which makes its siblings anew whenever somebody asks.
  if (record === null || record instanceof SingleRecord || record.siblings.length !== 1) return undefined;
  const [version] = record.siblings;
  return version instanceof LargeVersion ? version : undefined;
}

/** The versions of the record that are large collections; undefined: it has none. */
export function largeSiblings(record: KeyRecord | null): readonly LargeVersion[] | undefined {
  if (record === null || record instanceof SingleRecord) return undefined;
  const { siblings } = record;
  return siblings.some(isLargeVersion) ? siblings.filter(isLargeVersion) : undefined;
}

function isLargeVersion(version: Version): version is LargeVersion {
  return version instanceof LargeVersion;
}

/** A change of it travels without the rest, and so replicas of it differ nearly all the time while it is written to. */
export function isLarge(record: KeyRecord | null): boolean {
  return largeOf(record) !== undefined;
}

/** Whether the heads of a record, as it lies on the disk, stand for some elements from before a flush's mark. */
export function isPartlyFlushed({ siblings }: KeyRecord, mark: number): boolean {
  return siblings.some((one) => isCollection(one.type) && isHead(one) && oldestIn(one) <= mark);
}

/** A record as it is kept in memory: large collections decoded. */
export function inMemory(record: KeyRecord, writers: WriterTable): KeyRecord {
  const isSo =
    record instanceof SingleRecord ? isLongCollection(record) : record.siblings.some(isLongCollection);
  if (!isSo) return record;
  const siblings = record.siblings.map((version) => inLargeForm(version, writers));
  return makeRecord(record.context, siblings);
}

/** The record with its only version in chunks, if that is a long string. Concurrent strings stay as they came. */
export function inChunks(record: KeyRecord, writers: WriterTable): KeyRecord {
  const version = firstVersion(record);
  if (version === undefined || !isLongText(version) || record.siblings.length > 1) return record;
  const { context } = record;
  return makeRecord(context, [
    chunkedVersion(version, ChunkedString.of(version.payload, version), context, writers),
  ]);
}

import {
  inLargeForm,
  isLongCollection,
  type KeyRecord,
  LargeVersion,
  makeRecord,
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

/** The versions of the record, if all are large collections of one type. */
export function largeSiblings(record: KeyRecord | null): readonly LargeVersion[] | undefined {
  if (record === null || record instanceof SingleRecord) return undefined;
  const { siblings } = record;
  const isAlike = (one: Version): one is LargeVersion =>
    one instanceof LargeVersion && one.type === siblings[0].type;
  return siblings.length > 0 && siblings.every(isAlike) ? siblings : undefined;
}

/** A change of it travels without the rest, and so replicas of it differ nearly all the time while it is written to. */
export function isLarge(record: KeyRecord | null): boolean {
  return largeOf(record) !== undefined;
}

/** A record as it is kept in memory: large collections decoded. */
export function inMemory(record: KeyRecord, writers: WriterTable): KeyRecord {
  const isSo =
    record instanceof SingleRecord ? isLongCollection(record) : record.siblings.some(isLongCollection);
  if (!isSo) return record;
  const siblings = record.siblings.map((version) => inLargeForm(version, writers));
  return makeRecord(record.context, siblings);
}

import {
  ageOf,
  collectionOf,
  collectionVersion,
  type ElementMap,
  encodeCollection,
  isCollection,
  isHead,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  makeRecord,
  oldestIn,
  SingleRecord,
  sifted,
  TOMBSTONE,
  type Version,
  WriterTable,
  withStamps,
} from '../../storage/values/index.js';

/**
 * FLUSHALL without a tombstone per key: for each database a reading of the hybrid clock; every version up to it is void. Marks
 * only rise, so taking the higher of two is the whole merge, and a node that was away learns of a flush by them.
 */
export class FlushMarks {
  private readonly marks: number[];

  constructor(databases: number, saved?: readonly number[]) {
    this.marks = Array.from({ length: databases }, (_, db) => saved?.[db] ?? 0);
  }

  /** The databases whose mark has risen. */
  raise(marks: readonly number[]): number[] {
    const raised: number[] = [];
    for (let db = 0; db < this.marks.length; db++) {
      if (!(marks[db] > this.marks[db])) continue;
      this.marks[db] = marks[db];
      raised.push(db);
    }
    return raised;
  }

  get all(): readonly number[] {
    return this.marks;
  }

  /** Without the versions, and the elements of collections, that were flushed; null when none is left. */
  admit(db: number, record: KeyRecord): KeyRecord | null {
    const mark = this.marks[db] ?? 0;
    if (mark === 0 || (record instanceof SingleRecord && isNewer(record, mark))) return record;
    return this.newerThan(mark, record);
  }

  private newerThan(mark: number, record: KeyRecord): KeyRecord | null {
    if (record.siblings.every((version) => isNewer(version, mark))) return record;
    const siblings = record.siblings.flatMap((version) => newerPart(version, mark));
    return siblings.length === 0 ? null : makeRecord(record.context, siblings);
  }
}

function isNewer(version: Version, mark: number): boolean {
  return version.hlc > mark && (isCollection(version.type) ? oldestIn(version) : ageOf(version)) > mark;
}

function newerPart(version: Version, mark: number): readonly Version[] {
  if (isNewer(version, mark)) return [version];
  const { writer, hlc, type, expireAt } = version;
  if (hlc <= mark || !isCollection(type)) return [];
  // What is left of a large collection shows when it is loaded.
  if (isHead(version)) return [version];
  const writers = version instanceof LargeVersion ? version.writers : new WriterTable();
  const { context, elements } = collectionOf(version, writers);
  const left = newerElements(elements, mark);
  if (left.size > 0 && version instanceof LargeVersion)
    return [collectionVersion(version, type, expireAt, { context, elements: left }, writers)];
  const payload = encodeCollection({ context, elements: left }, writers, type);
  // That it has seen newer elements, and no longer has them, is as new as itself.
  return [
    left.size === 0
      ? { writer, hlc, type: TOMBSTONE, expireAt: 0, payload }
      : withStamps({ writer, hlc, type, expireAt, payload }, version.stamps),
  ];
}

function newerElements(elements: ElementMap, mark: number): ElementMap {
  const stays = (element: Version): boolean => isNewer(element, mark);
  if (!(elements instanceof LargeElements)) return new Map([...elements].filter(([, one]) => stays(one)));
  return sifted(elements, {
    stays,
    mayStay: ({ newest }) => newest > mark,
    mayGo: ({ oldest }) => oldest <= mark,
  });
}

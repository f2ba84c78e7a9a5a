import type { EngineIterator, Range, StorageEngine, WriteBatch } from '../engine/index.js';
import {
  type CollectionType,
  decodeElement,
  decodeHead,
  type Element,
  encodeElement,
  encodeHead,
  inLargeForm,
  isLongCollection,
  type KeyRecord,
  LargeElements,
  LargeVersion,
  liesByName,
  makeRecord,
  NewRecord,
  SingleRecord,
  standing,
  TOMBSTONE,
  unpackDifferences,
  type Version,
  type WriterTable,
  withStamps,
} from '../values/index.js';
import {
  bodyKey,
  type DataKey,
  droppedKey,
  elementKey,
  elementRange,
  parseElementKey,
} from './key-layout.js';

/** What a key has on the disk beside its record: the elements of a large collection. */
export interface StoredBody {
  readonly id: number;
  /** The record as it was handed to the disk last, and to the other replicas; null: it is not known. */
  readonly record: KeyRecord | null;
  /** The rows are those of its elements. */
  readonly isCertain: boolean;
}

/** Where the rows of a body are read. */
interface RowSource {
  iterate(range: Range): Pick<EngineIterator, 'next' | 'close'>;
}

interface Written {
  /** What the disk has then. */
  readonly body: StoredBody | null;
  /** The record as it is to be stored. */
  readonly stored: KeyRecord | null;
  /** Of the elements that changed. */
  readonly bytes: number;
}

/** A body with more rows is dropped in the background, and one with fewer along with the change that leaves it. */
const FEW_ROWS = 256;
const ROWS_AT_ONCE = 1000;
const EMPTY = Buffer.alloc(0);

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

/**
 * Writes large collections a row for each element, and reads them. A body has a number of its own, which is never used again for the same key: so
 * rows of a body that is being dropped are never taken for those of the next one.
 */
export class Bodies {
  /** A body is to be dropped in the background, once the batch is in the log. */
  onDropped: () => void = () => {};
  /** Marks of bodies that look as if they were to be dropped, and are being written: see `StagedBody`. */
  readonly staged = new Set<string>();

  constructor(
    private readonly engine: StorageEngine,
    readonly writers: WriterTable,
    readonly newId: () => number,
  ) {}

  /** Puts what changes of the body into the batch that carries the record of the key. */
  write(batch: WriteBatch, key: DataKey, before: StoredBody | null, record: KeyRecord | null): Written {
    const versions = largeSiblings(record);
    // Whoever reads heads alone takes the key to be there: but each of two versions may have removed what the other has left.
    if (versions === undefined || standing(record, this.writers)!.type === TOMBSTONE) {
      if (before !== null) this.drop(batch, key, before);
      return { body: null, stored: record, bytes: 0 };
    }
    const { elements } = versions[0].collection;
    const old = elementsOf(before);
    const goesOn = before !== null && old !== undefined && isNear(old, elements);
    if (before !== null && !goesOn) this.drop(batch, key, before);
    const id = goesOn ? before.id : this.newId();
    const own = bodyKey(key, id);
    const from = goesOn ? old : LargeElements.inOrder([], elements.areByName);
    let bytes = 0;
    from.changesTo(elements, ({ name, hash }, now) => {
      const row = elementKey(own, hash, name);
      bytes += row.length;
      if (now === undefined) return batch.del(row);
      const value = encodeElement(name, now, this.writers);
      bytes += value.length;
      batch.put(row, value);
    });
    return { body: { id, record, isCertain: true }, stored: withHeads(record!, versions, id), bytes };
  }

  /** Reads the body of a record that came from the disk with the head alone; undefined: it is damaged. */
  read(
    key: DataKey,
    record: KeyRecord,
    head: Version,
    done: (error: Error | null, whole: KeyRecord | undefined, id: number) => void,
    rows: RowSource = this.engine,
  ): void {
    const { writers } = this;
    const { body } = decodeHead(head, writers);
    const found: Element[] = [];
    const iterator = rows.iterate(elementRange(bodyKey(key, body)));
    let isWhole = true;
    const end = (error: Error | null): void => {
      if (error !== null || !isWhole) return done(error, undefined, body);
      const all = LargeElements.inOrder(found, liesByName(head.type));
      const versions = record.siblings.flatMap((one) => withBody(one, all, writers) ?? []);
      done(
        null,
        versions.length < record.siblings.length ? undefined : new NewRecord(record.context, versions),
        body,
      );
    };
    const step = (): void => {
      iterator.next(ROWS_AT_ONCE, (error, some, finished) => {
        for (const row of some) {
          const { name, place } = parseElementKey(row.key);
          const element = decodeElement(name, place, row.value, writers);
          if (element === undefined) isWhole = false;
          else found.push(element);
        }
        if (error === null && !finished && isWhole) return step();
        iterator.close(() => end(error));
      });
    };
    step();
  }

  /** None of its rows is of any use any more. */
  drop(batch: WriteBatch, key: DataKey, body: StoredBody): void {
    const own = bodyKey(key, body.id);
    const elements = elementsOf(body);
    if (elements === undefined || elements.size > FEW_ROWS) {
      batch.put(droppedKey(own), EMPTY);
      this.onDropped();
    } else for (const { name, hash } of elements.tree) batch.del(elementKey(own, hash, name));
  }
}

/** The record as it is stored when this body holds the first of its versions. */
function withHeads({ context }: KeyRecord, versions: readonly LargeVersion[], body: number): KeyRecord {
  const heads = versions.map((version, i) => {
    const { writer, hlc, type, expireAt } = version;
    const payload = encodeHead(body, version, i === 0 ? undefined : versions[0].collection.elements);
    return withStamps({ writer, hlc, type, expireAt, payload }, version.stamps);
  });
  return new NewRecord(context, heads);
}

/** The version that a head stands for; undefined: some row is missing or wrong. */
function withBody(head: Version, inBody: LargeElements, writers: WriterTable): LargeVersion | undefined {
  const { elements: size, checksum, context, differences: packed } = decodeHead(head, writers);
  const differences = packed.length === 0 ? [] : unpackDifferences(packed, inBody.areByName, writers);
  const elements = differences && inBody.withDifferences(differences);
  if (elements?.size !== size || elements.sum.checksum !== checksum) return undefined;
  const { writer, hlc, type, expireAt, stamps } = head;
  const collection = { context, elements };
  return new LargeVersion(writer, hlc, type as CollectionType, expireAt, collection, writers, stamps);
}

function elementsOf(body: StoredBody | null): LargeElements | undefined {
  return body?.isCertain ? largeSiblings(body.record)?.[0].collection.elements : undefined;
}

/** Whether it takes less to change the rows there are than to write all anew. */
function isNear(before: LargeElements, after: LargeElements): boolean {
  return before.areByName === after.areByName && before.size - after.size <= Math.max(FEW_ROWS, after.size);
}

/** A record as it is kept in memory: large collections decoded. */
export function inMemory(record: KeyRecord, writers: WriterTable): KeyRecord {
  const isSo =
    record instanceof SingleRecord ? isLongCollection(record) : record.siblings.some(isLongCollection);
  if (!isSo) return record;
  const siblings = record.siblings.map((version) => inLargeForm(version, writers));
  return makeRecord(record.context, siblings);
}

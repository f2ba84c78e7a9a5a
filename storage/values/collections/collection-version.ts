import { CHUNKS, ChunkedString } from '../chunked-string.js';
import type { Context } from '../context.js';
import type { Stamps, Version } from '../key-record.js';
import {
  type CollectionType,
  HASH,
  isCollection,
  liesByName,
  type PagedType,
  STRING,
  TOMBSTONE,
  type VersionType,
} from '../version-type.js';
import type { WriterTable } from '../writers.js';
import {
  type Collection,
  decodeCollection,
  encodeCollection,
  firstExpiry,
  headerBytes,
  oldestElement,
  visitElements,
} from './collection.js';
import { ELEMENT_OVERHEAD, type Element } from './element.js';
import { naming } from './inherited.js';
import { elementOf, LargeElements } from './large-elements.js';

/** Tests make them smaller, so that what few collections come to happens to many. */
export const LARGE = {
  /** A collection that takes more bytes is large: its elements are kept in a tree, in pages on the disk, and travel one by one. */
  above: 4096,
  /** The same where there are few elements, and they do not lie by their names: Redis tells those in the order in which they came, and a tree does not know that. */
  aboveOfFew: 20_000,
  /** Once large, it stays so down to here: what goes up and down around the bound shall not be written anew each time. */
  downTo: 1024,
};
/** Redis's `hash-max-listpack-entries`, and its like for the others. */
const FEW_ELEMENTS = 128;

const PAYLOAD: PropertyDescriptor = {
  enumerable: true,
  get(this: LargeVersion): string {
    return this.chunks?.slice(0, Number.POSITIVE_INFINITY) ?? this.encoded;
  },
};

/**
 * A version that holds a large collection or a long string, as a tree. Each read of `payload` builds the whole value
 * anew, so code that takes any version must avoid it. A copy of its properties is an ordinary version.
 */
export class LargeVersion implements Version {
  declare readonly payload: string;

  constructor(
    readonly writer: number,
    readonly hlc: number,
    readonly type: PagedType,
    readonly expireAt: number,
    readonly collection: LargeCollection,
    readonly writers: WriterTable,
    readonly stamps?: Stamps,
  ) {
    Object.defineProperty(this, 'payload', PAYLOAD);
  }

  /** Of a long string. */
  get chunks(): ChunkedString | undefined {
    return this.type === STRING ? new ChunkedString(this.collection.elements) : undefined;
  }

  /** The elements or chunks in one piece, as a whole record carries them. */
  get encoded(): string {
    const { type } = this;
    return encodeCollection(this.collection, this.writers, type === STRING ? undefined : type);
  }

  /** The length of `encoded`. */
  get bytes(): number {
    const { elements } = this.collection;
    return headerBytes(this.collection, elements.firstExpiry !== 0) + elements.bytes;
  }
}

export interface LargeCollection extends Collection {
  readonly elements: LargeElements;
}

/** A version that holds the collection, which has elements, in the form that suits its size. */
export function collectionVersion(
  { writer, hlc, stamps }: Pick<Version, 'writer' | 'hlc' | 'stamps'>,
  type: PagedType,
  expireAt: number,
  collection: Collection,
  writers: WriterTable,
): Version {
  const { context, elements } = collection;
  if (elements instanceof LargeElements) {
    if (type === STRING || elements.bytes >= LARGE.downTo)
      return new LargeVersion(writer, hlc, type, expireAt, { context, elements }, writers, stamps);
  }
  if (type === STRING || (elements.size > LARGE.above && !(elements instanceof LargeElements)))
    return largeVersion({ writer, hlc, type, expireAt, stamps }, collection, writers);
  const payload = encodeCollection(collection, writers, type);
  return inLargeForm({ writer, hlc, type, expireAt, payload, stamps }, writers);
}

/** A version that holds a long string. `seen`: the context of the key, with the version's dot. */
export function chunkedVersion(
  { writer, hlc, expireAt, stamps }: Pick<Version, 'writer' | 'hlc' | 'expireAt' | 'stamps'>,
  { elements }: ChunkedString,
  seen: Context,
  writers: WriterTable,
): LargeVersion {
  const context = naming(seen, elements.sum.writers, writers);
  return new LargeVersion(writer, hlc, STRING, expireAt, { context, elements }, writers, stamps);
}

/** The chunks of a version that holds a long string; undefined for any other. */
export function chunksOf(version: object | undefined): ChunkedString | undefined {
  return version instanceof LargeVersion ? version.chunks : undefined;
}

/** Whether it is a string that is whole, and long enough for chunks. */
export function isLongText(version: Version): boolean {
  return (
    version.type === STRING && !(version instanceof LargeVersion) && version.payload.length > CHUNKS.above
  );
}

/** The long string whose `encoded` chunks came in the place of the payload. */
export function decodeChunks(version: Version, writers: WriterTable): LargeVersion {
  return largeVersion(version, decodeCollection(version.payload, writers), writers);
}

/** Whether it may hold a large collection that is still encoded. */
export function isLongCollection(version: Version): boolean {
  return (
    isCollection(version.type) && !(version instanceof LargeVersion) && version.payload.length > LARGE.above
  );
}

/** What came encoded, as it is kept in memory. */
export function inLargeForm(version: Version, writers: WriterTable): Version {
  if (!isLongCollection(version)) return version;
  const { writer, hlc, type, expireAt, payload, stamps } = version;
  const areByName = liesByName(type);
  if (payload.length <= LARGE.aboveOfFew) {
    const collection = decodeCollection(payload, writers);
    return !areByName && collection.elements.size <= FEW_ELEMENTS
      ? version
      : largeVersion(version, collection, writers);
  }
  const all: Element[] = [];
  const context = visitElements(payload, writers, (name, one) => all.push(elementOf(name, areByName, one)));
  const collection = { context, elements: LargeElements.sorting(all, areByName) };
  return new LargeVersion(writer, hlc, type as CollectionType, expireAt, collection, writers, stamps);
}

function largeVersion(
  { writer, hlc, type, expireAt, stamps }: Omit<Version, 'payload'>,
  { context, elements }: Collection,
  writers: WriterTable,
): LargeVersion {
  const all = LargeElements.of(elements, liesByName(type));
  const collection = { context, elements: all };
  return new LargeVersion(writer, hlc, type as PagedType, expireAt, collection, writers, stamps);
}

/** The collection that a version holds, or that a tombstone has taken the place of. */
export function collectionOf(version: Pick<Version, 'payload'>, writers: WriterTable): Collection {
  return version instanceof LargeVersion ? version.collection : decodeCollection(version.payload, writers);
}

/** The same, with another expiry. */
export function expiringAt(version: Version, expireAt: number, stamps: Stamps): Version {
  if (!(version instanceof LargeVersion)) return { ...version, expireAt, stamps };
  const { writer, hlc, type, collection, writers } = version;
  return new LargeVersion(writer, hlc, type, expireAt, collection, writers, stamps);
}

/** The length of what the version holds. */
export function bytesOf(version: Pick<Version, 'payload'>): number {
  return version instanceof LargeVersion ? version.bytes : version.payload.length;
}

/** About what it takes in memory, if all of it is there. */
export function memoryOf(version: Pick<Version, 'payload'>): number {
  if (!(version instanceof LargeVersion)) return version.payload.length;
  return version.bytes + version.collection.elements.size * ELEMENT_OVERHEAD;
}

/** The oldest reading of a collection's elements, without decoding them. */
export function oldestIn(version: Version): number {
  return version instanceof LargeVersion
    ? version.collection.elements.sum.oldest
    : oldestElement(version.payload);
}

/** When the first field of a hash expires, Unix ms, without decoding it; 0: none ever does. */
export function firstFieldExpiry(version: { readonly type: VersionType; readonly payload: string }): number {
  if (version.type !== HASH) return 0;
  return version instanceof LargeVersion
    ? version.collection.elements.firstExpiry
    : firstExpiry(version.payload);
}

const NEVER: readonly number[] = [];

/** The times at which something has to be done about the version, Unix ms: the expiry index leads to it by each. */
export function expiriesOf(version: Version): readonly number[] {
  const { type, expireAt } = version;
  if (type === TOMBSTONE) return NEVER;
  const first = firstFieldExpiry(version);
  if (first === 0) return expireAt === 0 ? NEVER : [expireAt];
  if (expireAt === 0) return [first];
  return expireAt <= first ? [expireAt] : [first, expireAt];
}

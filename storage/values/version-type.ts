/** What a version holds. The numbers are on disk: frozen. */
export const TOMBSTONE = 0;
export const STRING = 1;
/** A number and who has added how much to it: see `counter.ts`. */
export const COUNTER = 2;
/** Collections: see `collection.ts`. */
export const HASH = 3;
export const SET = 4;
export const SORTED_SET = 5;
export const LIST = 6;
/** See `stream-layout.ts`. */
export const STREAM = 7;
/**
 * What a tombstone holds that hides nothing: of a key that was not there somebody has read that it is not, or all that a context had seen of it was
 * deleted (`KV.DEL`). On disk: frozen.
 */
export const NEVER_WRITTEN = '?';
export type CollectionType = typeof HASH | typeof SET | typeof SORTED_SET | typeof LIST | typeof STREAM;
/** The types that may lie in pages. */
export type PagedType = CollectionType | typeof STRING;
export type VersionType = typeof TOMBSTONE | typeof STRING | typeof COUNTER | CollectionType;

/** What TYPE and SCAN call them. */
const NAMES = ['none', 'string', 'string', 'hash', 'set', 'zset', 'list', 'stream'] as const;

export function typeName(type: VersionType): string {
  return NAMES[type];
}

/** The type of that name; undefined: there is none. */
export function typeNamed(name: string): VersionType | undefined {
  const type = NAMES.indexOf(name as (typeof NAMES)[number]);
  return type > TOMBSTONE ? (type as VersionType) : undefined;
}

export function isVersionType(type: number): type is VersionType {
  return type < NAMES.length;
}

export function isCollection(type: VersionType): type is CollectionType {
  return type >= HASH;
}

/** The first name in a stream that the first programs with streams do not know: see `RUN` in `stream-layout.ts`. */
const FIRST_NEWER = '\x06';

/** Whether a collection whose elements end with this name is a stream that those programs could not read. */
export function isNewerStream(type: VersionType | undefined, lastName: string | undefined): boolean {
  return type === STREAM && lastName !== undefined && lastName >= FIRST_NEWER;
}

/** Whether elements lie by their names, which are positions, ids or offsets, and not in the order in which they came. */
export function liesByName(type: VersionType): boolean {
  return type === LIST || type === STREAM || type === STRING;
}

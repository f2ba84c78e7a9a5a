import { NEVER_WRITTEN, TOMBSTONE, type VersionType } from './version-type.js';

/**
 * What is stored under a key: a dotted version vector set (Almeida, Baquero et al., "Scalable and Accurate Causality
 * Tracking for Eventually Consistent Stores", 2014) with hybrid logical clocks as counters.
 *
 * Records are values: nobody changes one, a new one takes its place. `cluster/versions/version.ts` says how they merge.
 */

export interface Version {
  readonly writer: number;
  readonly hlc: number;
  readonly type: VersionType;
  /** Absolute, Unix ms; 0 = never. Of a tombstone: when what it was expired; 0: it was deleted. */
  readonly expireAt: number;
  /** latin1 bytes; empty in a tombstone, or NEVER_WRITTEN; what `counter.ts` says in a COUNTER. */
  readonly payload: string;
  /** Only where they are not what `stampsOf` says of a version without them. */
  readonly stamps?: Stamps | undefined;
  /** Of a long string as it lies on the disk: `payload` is its head (`body-head.ts`). */
  readonly isStringHead?: true;
}

/** Readings of hybrid clocks that a version takes over from the one before it, as far as its write has kept the value or the expiry. */
export interface Stamps {
  /** When this life of the key began: by a SET, or after a deletion or an expiry. 0: nothing was known to be there before. */
  readonly begunAt: number;
  /** When the value was written; of a counter, its base. */
  readonly valueAt: number;
  /** When the expiry was set or removed; 0: never. */
  readonly expirySetAt: number;
}

export interface KeyRecord {
  /** Flat pairs `writer, hlc`, ordered by the writer's id: everything of that writer up to hlc has been seen. */
  readonly context: readonly number[];
  /** Concurrent versions, highest HLC first (writers' ids break ties): the first is the one a plain client sees, unless there are counters. */
  readonly siblings: readonly Version[];
}

/** A tombstone of a delete, not of an expiry. */
export function isDeletion({ type, expireAt }: Version): boolean {
  return type === TOMBSTONE && expireAt === 0;
}

/** A tombstone that hides nothing: see `NEVER_WRITTEN`. */
export function isNeverWritten(version: Version): boolean {
  // The type comes first: reading the payload of a large collection would encode it.
  return version.type === TOMBSTONE && version.payload === NEVER_WRITTEN;
}

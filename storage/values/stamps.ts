import { ageOfBase, decodeCounter } from './counter.js';
import type { Stamps, Version } from './key-record.js';
import { COUNTER, isCollection, NEVER_WRITTEN, TOMBSTONE } from './version-type.js';

/**
 * The encoded size of a version's stamps (the HLCs at which its key was created, its value written and its
 * expiry set), on disk and on the wire. Frozen: `f64 begunAt | f64 valueAt | f64 expirySetAt`.
 */
export const STAMPS_BYTES = 24;
/** Flag in a version's type byte, or an element's kind byte, that says that it has stamps. */
export const STAMPED = 0x80;

/** Returns the encoded size of the version's stamps, or 0 if it has none. */
export function stampsBytes({ stamps }: Pick<Version, 'stamps'>): number {
  return stamps === undefined ? 0 : STAMPS_BYTES;
}

/** Returns the type or kind byte, with the `STAMPED` flag added if the version has stamps. */
export function flagged(type: number, { stamps }: Pick<Version, 'stamps'>): number {
  return stamps === undefined ? type : type | STAMPED;
}

/** Writes the version's stamps, if it has any, and returns the end offset. */
export function writeStamps({ stamps }: Pick<Version, 'stamps'>, out: Buffer, start: number): number {
  if (stamps === undefined) return start;
  const at = out.writeDoubleBE(stamps.valueAt, out.writeDoubleBE(stamps.begunAt, start));
  return out.writeDoubleBE(stamps.expirySetAt, at);
}

export function readStamps(bytes: Buffer, at: number): Stamps {
  return {
    begunAt: bytes.readDoubleBE(at),
    valueAt: bytes.readDoubleBE(at + 8),
    expirySetAt: bytes.readDoubleBE(at + 16),
  };
}

/** Returns a plain copy of the version with these stamps, or the version itself if `stamps` is undefined. */
export function withStamps<V extends object>(version: V, stamps: Stamps | undefined): V {
  return stamps === undefined ? version : { ...version, stamps };
}

/**
 * Returns the version's stamps: the HLCs at which its key was created, its value written and its expiry set.
 * Most versions store none and get the defaults computed here.
 */
export function stampsOf(version: Version): Stamps {
  const { stamps, type, hlc, expireAt } = version;
  if (stamps !== undefined) return stamps;
  if (isCollection(typeBefore(version))) return { begunAt: 0, valueAt: hlc, expirySetAt: expireAt && hlc };
  if (type === COUNTER && expireAt === 0) {
    const begunAt = Math.max(0, decodeCounter(version.payload).base.hlc);
    return { begunAt, valueAt: Math.min(hlc, ageOfBase(version.payload)), expirySetAt: begunAt };
  }
  // A SET or DEL starts the key anew, and sets both value and expiry. A `NEVER_WRITTEN` tombstone, such as
  // the one left by reading a missing key, does not start the key anew and sets no expiry.
  const begunAt = type === TOMBSTONE && version.payload === NEVER_WRITTEN ? 0 : hlc;
  return { begunAt, valueAt: hlc, expirySetAt: begunAt };
}

/**
 * Returns the HLC at which the value was written, which ranks the version among its siblings. Changing only
 * the expiry does not make a version newer.
 */
export function writtenAt({ stamps, hlc }: Version): number {
  return stamps?.valueAt ?? hlc;
}

/**
 * Returns the original type of an expired collection that was swept into a tombstone. For any other version,
 * returns its own type.
 */
export function typeBefore(version: Version): Version['type'] {
  const { type, expireAt } = version;
  if (type !== TOMBSTONE || expireAt === 0 || version.payload.length !== 1) return type;
  return version.payload.charCodeAt(0) as Version['type'];
}

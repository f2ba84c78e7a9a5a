// When a put may leave the expiry index alone.

import { firstFieldExpiry, hlcToMs, type KeyRecord, SingleRecord, TOMBSTONE } from '../../values/index.js';

/**
 * When an expiry is extended, its old index row is kept if the row is due within this time (ms). If the key
 * is then deleted, the row stays until it is due.
 */
const EARLY_ROW_MS = 24 * 3_600_000;

/**
 * Returns true if the record is a `SingleRecord` with no key or field expiry. For speed, it returns false for
 * any other record without checking its expiries.
 */
export function neverExpires(record: KeyRecord): boolean {
  return record instanceof SingleRecord && record.expireAt === 0 && firstFieldExpiry(record) === 0;
}

export function isProlonged(before: KeyRecord | null, after: KeyRecord | null): boolean {
  if (!hasOneExpiry(before) || !hasOneExpiry(after) || after.expireAt < before.expireAt) return false;
  return after.expireAt === before.expireAt || before.expireAt <= hlcToMs(after.hlc) + EARLY_ROW_MS;
}

export function hasOneExpiry(record: KeyRecord | null): record is SingleRecord {
  if (!(record instanceof SingleRecord)) return false;
  return record.expireAt !== 0 && record.type !== TOMBSTONE && firstFieldExpiry(record) === 0;
}

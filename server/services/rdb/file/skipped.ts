// Skips the parts of an RDB file that RingKV does not support. They are parsed only to find their end and
// name.

import { Damage } from '../../data-types/index.js';
import { nameIn, skipModuleData } from '../modules/module-data.js';
import type { Reader, Reading } from '../reader.js';

/** The tags that give the kind of each element of a Redis 8.8 array. */
const ARRAY = { string: 0, integer: 1, double: 2, shortString: 3 };

/**
 * Skips the metadata that modules attach to the next key, since Redis 8.6. Returns `META-` and the name of
 * the last metadata class, whose id is four letters above a byte of version and flags.
 */
export function* skipKeyMetadata(reader: Reader): Reading<string> {
  let name = '';
  for (let left = yield* reader.length(); left > 0; left--) {
    name = nameIn(BigInt((yield* reader.take(4)).readUInt32LE() >>> 8), 4);
    yield* skipModuleData(reader);
  }
  return `META-${name}`;
}

/**
 * Skips a Redis 8.8 array: a count, an optional index for the next insert, and each element preceded by its
 * index.
 */
export function* skipArray(reader: Reader): Reading<string> {
  const count = yield* reader.length();
  if ((yield* reader.length()) === 1) yield* reader.length();
  for (let left = count; left > 0; left--) {
    yield* reader.length();
    const kind = yield* reader.length();
    if (kind === ARRAY.string || kind === ARRAY.shortString) yield* reader.string();
    else if (kind === ARRAY.integer || kind === ARRAY.double) yield* reader.skip(8);
    else throw new Damage(`an array has an element of the unknown kind ${kind}`);
  }
  return 'array';
}

/** Skips Valkey 9's record of an incoming slot migration: its name and its slot ranges. */
export function* skipSlotImport(reader: Reader): Reading<void> {
  yield* reader.string();
  for (let left = 2 * (yield* reader.length()); left > 0; left--) yield* reader.length();
}

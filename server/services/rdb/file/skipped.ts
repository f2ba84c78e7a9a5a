// Skips the parts of an RDB file that RingKV does not support. They are parsed only to find their end and
// name.

import { Damage, type Reader, type Reading } from '../reader.js';

/** The alphabet of module type names. Each letter is stored as a six-bit index into it. */
const NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

/** The tags that precede each value in a module's data. */
const MODULE = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 };
/** The tags that give the kind of each element of a Redis 8.8 array. */
const ARRAY = { string: 0, integer: 1, double: 2, shortString: 3 };

function nameIn(bits: bigint, letters: number): string {
  const letter = (i: number): string => NAME_LETTERS[Number((bits >> BigInt(6 * (letters - 1 - i))) & 63n)];
  return Array.from({ length: letters }, (_, i) => letter(i)).join('');
}

/** Reads a module type's id, which holds nine letters and a ten-bit version, and returns the name. */
export function* moduleName(reader: Reader): Reading<string> {
  return nameIn(BigInt(yield* reader.unsigned()) >> 10n, 9);
}

/**
 * Skips a module's auxiliary data. Returns the module type's name, or undefined if the data has no text, as
 * when the module is unused.
 */
export function* skipModuleAux(reader: Reader): Reading<string | undefined> {
  const name = yield* moduleName(reader);
  return (yield* skipModuleData(reader)) ? name : undefined;
}

/** Skips a value of a module's type, and returns the type's name. */
export function* skipModule(reader: Reader): Reading<string> {
  const name = yield* moduleName(reader);
  yield* skipModuleData(reader);
  return name;
}

/**
 * Skips a module's data, like Redis's `rdbLoadCheckModuleValue`. Returns whether it has a non-empty string.
 */
function* skipModuleData(reader: Reader): Reading<boolean> {
  let hasText = false;
  for (let kind = yield* reader.length(); kind !== MODULE.end; kind = yield* reader.length()) {
    if (kind === MODULE.signed || kind === MODULE.unsigned) yield* reader.length();
    else if (kind === MODULE.float) yield* reader.skip(4);
    else if (kind === MODULE.double) yield* reader.skip(8);
    else if (kind === MODULE.string) hasText = (yield* reader.string()) !== '' || hasText;
    else throw new Damage(`a module's data has a part of the unknown kind ${kind}`);
  }
  return hasText || reader.isTooLarge;
}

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

// What RingKV has no place for, read only to find its end and its name.

import { Damage, type Reader, type Reading } from '../reader.js';

/** A module's names take six bits for each of these. */
const NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

/** What a module writes before each thing that it saves. */
const MODULE = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 };
/** What stands before each element of an array. */
const ARRAY = { string: 0, integer: 1, double: 2, shortString: 3 };

function nameIn(bits: bigint, letters: number): string {
  const letter = (i: number): string => NAME_LETTERS[Number((bits >> BigInt(6 * (letters - 1 - i))) & 63n)];
  return Array.from({ length: letters }, (_, i) => letter(i)).join('');
}

/** The name of a module's type, from an id of nine letters and ten bits of version. */
export function* moduleName(reader: Reader): Reading<string> {
  return nameIn(BigInt(yield* reader.unsigned()) >> 10n, 9);
}

/** A module's own data. Returns its name; undefined: it is only numbers, as an unused module writes them. */
export function* skipModuleAux(reader: Reader): Reading<string | undefined> {
  const name = yield* moduleName(reader);
  return (yield* skipModuleData(reader)) ? name : undefined;
}

/** A module's value. Returns the name of its type. */
export function* skipModule(reader: Reader): Reading<string> {
  const name = yield* moduleName(reader);
  yield* skipModuleData(reader);
  return name;
}

/** Redis `rdbLoadCheckModuleValue`. Returns whether the data has any text. */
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
 * What modules attach to the next key, since Redis 8.6. Returns the name of the last class: four letters
 * above a byte of version and flags.
 */
export function* skipKeyMetadata(reader: Reader): Reading<string> {
  let name = '';
  for (let left = yield* reader.length(); left > 0; left--) {
    name = nameIn(BigInt((yield* reader.take(4)).readUInt32LE() >>> 8), 4);
    yield* skipModuleData(reader);
  }
  return `META-${name}`;
}

/** Of Redis 8.8: a count, maybe the place of the next insert, and each element behind its index. */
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

/** Of Valkey 9: the name of a migration into the node, and its ranges of slots. */
export function* skipSlotImport(reader: Reader): Reading<void> {
  yield* reader.string();
  for (let left = 2 * (yield* reader.length()); left > 0; left--) yield* reader.length();
}

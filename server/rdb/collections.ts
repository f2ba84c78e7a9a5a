import { type CollectionType, HASH, LIST, SET, SORTED_SET } from '../../storage/values/index.js';
import { storedScore, strtod } from '../formats/index.js';
import { Refusal } from '../resp/index.js';
import { intset, listpack, type Unpack, ziplist } from './packed.js';
import { Damage, DUMP_TOO_LARGE, type DumpedCollection, type Reader, readValue } from './reader.js';
import { readStream, STREAM_TYPES } from './stream.js';

type Parts = 'names' | 'values' | 'both' | 'scores' | 'binary scores' | 'expiry and both' | 'both and expiry';

/** Of each element by itself. */
const ONE_BY_ONE: Readonly<Record<number, { readonly type: CollectionType; readonly parts: Parts }>> = {
  1: { type: LIST, parts: 'values' },
  2: { type: SET, parts: 'names' },
  3: { type: SORTED_SET, parts: 'scores' },
  4: { type: HASH, parts: 'both' },
  5: { type: SORTED_SET, parts: 'binary scores' },
  // Valkey 9's.
  22: { type: HASH, parts: 'both and expiry' },
  24: { type: HASH, parts: 'expiry and both' },
};

const PACKED: Readonly<Record<number, { readonly type: CollectionType; readonly unpack: Unpack }>> = {
  10: { type: LIST, unpack: ziplist },
  11: { type: SET, unpack: intset },
  12: { type: SORTED_SET, unpack: ziplist },
  13: { type: HASH, unpack: ziplist },
  16: { type: HASH, unpack: listpack },
  17: { type: SORTED_SET, unpack: listpack },
  20: { type: SET, unpack: listpack },
  25: { type: HASH, unpack: listpack },
};

/** Hashes with fields that expire, which Redis has had since 7.4: the first expiry comes before all else. */
const EXPIRING = 24;
const EXPIRING_PACKED = 25;
/** The same in Valkey 9: each field's expiry follows its value. */
const VALKEY_EXPIRING = 22;

/** Lists of packed parts. */
const QUICKLIST = 14;
const QUICKLIST_2 = 18;
/** A part of the newer kind that is one large element. */
const PLAIN = 1;
/** That a name, or a value, takes in a collection beside itself, at least. */
const LEAST_TEXT_BYTES = 6;

/** The value of an RDB file that is no string; 'other': of a type there is not here, or damaged. */
export function collectionOf(value: Buffer, mostBytes?: number): DumpedCollection | 'other' {
  return readValue(value, STREAM_TYPES.has(value[0]) ? readStream : read, mostBytes);
}

function read(reader: Reader): DumpedCollection {
  const type = typeOf(reader.bytes[0]);
  const texts: string[] = [];
  // Whatever lengths the dump tells, and however much it has packed into little.
  let left = reader.mostBytes;
  for (const text of textsOf(reader)) {
    left -= LEAST_TEXT_BYTES + text.length;
    if (left < 0) throw new Refusal(DUMP_TOO_LARGE);
    texts.push(text);
  }
  return hasFieldExpiry(reader.bytes[0]) ? inTriples(texts) : inPairs(type, texts);
}

/** Whether a value that begins with this byte is a hash with fields that expire. */
export function hasFieldExpiry(rdbType: number): boolean {
  return hasFirstExpiry(rdbType) || rdbType === VALKEY_EXPIRING;
}

function hasFirstExpiry(rdbType: number): boolean {
  return rdbType === EXPIRING || rdbType === EXPIRING_PACKED;
}

function typeOf(rdbType: number): CollectionType {
  if (rdbType === QUICKLIST || rdbType === QUICKLIST_2) return LIST;
  const found = PACKED[rdbType] ?? ONE_BY_ONE[rdbType];
  if (found === undefined) throw new Damage();
  return found.type;
}

function* textsOf(reader: Reader): Generator<string> {
  const rdbType = reader.bytes[0];
  const firstExpiry = hasFirstExpiry(rdbType) ? reader.time() : 0;
  if (rdbType in PACKED) return yield* unpacked(PACKED[rdbType].unpack, reader.string());
  for (let left = reader.length(); left > 0; left--) {
    if (rdbType === QUICKLIST) yield* unpacked(ziplist, reader.string());
    else if (rdbType === QUICKLIST_2 && reader.length() !== PLAIN) yield* unpacked(listpack, reader.string());
    else {
      const parts = ONE_BY_ONE[rdbType]?.parts;
      const sinceFirst = parts === 'expiry and both' ? reader.length() : 0;
      yield reader.string();
      if (parts?.includes('both')) yield reader.string();
      // -1: never.
      if (parts === 'both and expiry') yield String(Math.max(0, reader.time()));
      if (parts === 'expiry and both') yield String(sinceFirst && firstExpiry + sinceFirst - 1);
      if (parts === 'scores') yield reader.score();
      if (parts === 'binary scores') yield reader.binaryScore();
    }
  }
}

function unpacked(unpack: Unpack, text: string): readonly string[] {
  const texts = unpack(Buffer.from(text, 'latin1'));
  if (texts === undefined) throw new Damage();
  return texts;
}

function inPairs(type: CollectionType, texts: readonly string[]): DumpedCollection {
  const isPaired = type === HASH || type === SORTED_SET;
  if (texts.length === 0 || (isPaired && texts.length % 2 === 1)) throw new Damage();
  if (type === LIST) return { type, elements: texts.map((text) => ['', text]) };
  if (type === SET) return { type, elements: texts.map((text) => [text, '']) };
  const kept = type === SORTED_SET ? scoreIn : (text: string) => text;
  return { type, elements: texts.flatMap((text, i) => (i % 2 === 0 ? [[text, kept(texts[i + 1])]] : [])) };
}

/** Fields, values and expiries. */
function inTriples(texts: readonly string[]): DumpedCollection {
  if (texts.length === 0 || texts.length % 3 !== 0) throw new Damage();
  const elements = texts.flatMap((name, i) => {
    if (i % 3 !== 0) return [];
    const expireAt = Number(texts[i + 2]);
    if (!Number.isSafeInteger(expireAt) || expireAt < 0) throw new Damage();
    return [[name, texts[i + 1], expireAt] as const];
  });
  return { type: HASH, elements };
}

function scoreIn(text: string): string {
  const score = strtod(text);
  if (score === undefined) throw new Damage();
  return storedScore(score);
}

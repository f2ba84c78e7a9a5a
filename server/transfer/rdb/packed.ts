import { Damage } from './reader.js';

/**
 * How Redis writes small collections in an RDB file: as one string, in which the elements follow each other.
 * They are unpacked one by one, since two bytes can stand for an element that takes fifty in memory.
 */
export type Unpack = (bytes: Buffer) => Generator<string, void>;

const malformed = (what: string): Damage => new Damage(`${what} is malformed`);

/** Redis `intset.h`: u32 bytes of each, u32 count, integers; all little-endian. */
export function* intset(bytes: Buffer): Generator<string, void> {
  if (bytes.length < 8) throw malformed('an intset');
  const size = bytes.readUInt32LE(0);
  const count = bytes.readUInt32LE(4);
  if (![2, 4, 8].includes(size) || bytes.length !== 8 + size * count) throw malformed('an intset');
  for (let i = 0; i < count; i++) yield integerAt(bytes, 8 + i * size, size);
}

function integerAt(bytes: Buffer, at: number, size: number): string {
  return String(size === 8 ? bytes.readBigInt64LE(at) : bytes.readIntLE(at, size));
}

/** Bytes of a listpack's integers, by their first byte from 0xf1 on. */
const LISTPACK_INTEGERS = [2, 3, 4, 8];
const END = 0xff;

/**
 * Redis `listpack.c`: u32 bytes, u16 count, per entry its kind, what it holds and its length once more, 0xff.
 */
export function* listpack(bytes: Buffer): Generator<string, void> {
  let at = 6;
  while (at < bytes.length && bytes[at] !== END) {
    const first = bytes[at];
    const start = at;
    let head = 1;
    let length = 0;
    let text: string | undefined;
    if (first < 0x80) text = String(first);
    else if (first < 0xc0) length = first & 0x3f;
    else if (first < 0xe0) {
      head = 2;
      text = String((((first & 0x1f) << 8) | bytes[at + 1]) - (first & 0x10 ? 1 << 13 : 0));
    } else if (first < 0xf0) {
      head = 2;
      length = ((first & 0x0f) << 8) | bytes[at + 1];
    } else if (first === 0xf0 && at + 5 <= bytes.length) {
      head = 5;
      length = bytes.readUInt32LE(at + 1);
    } else {
      const size = LISTPACK_INTEGERS[first - 0xf1];
      if (size === undefined || at + 1 + size > bytes.length) throw malformed('a listpack');
      text = integerAt(bytes, at + 1, size);
      head = 1 + size;
    }
    at += head + length;
    if (at > bytes.length) throw malformed('a listpack');
    yield text ?? bytes.latin1Slice(start + head, at);
    // Redis before 8.8 puts a zero in front of some lengths: see `isDisputed`.
    at += lengthBytes(at - start) + (isDisputed(at - start) && bytes[at] === 0 ? 1 : 0);
  }
  if (at !== bytes.length - 1) throw malformed('a listpack');
}

/** An entry's length once more takes so many bytes, 7 bits in each. */
function lengthBytes(length: number): number {
  let bytes = 1;
  for (let left = length >> 7; left > 0; left >>= 7) bytes++;
  return bytes;
}

/**
 * Whether this length of an entry, told once more behind it, takes a byte more in Redis up to 8.6 than in
 * Redis 8.8 and Valkey 9.
 */
export function isDisputed(length: number): boolean {
  return length === 2 ** 14 - 1 || length === 2 ** 21 - 1 || length === 2 ** 28 - 1;
}

/** Bytes of a ziplist's integers, by their kind. */
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 };

/**
 * Redis `ziplist.c`, until 7.0: u32 bytes, u32 place of the last entry, u16 count, entries behind the length
 * of the one before, 0xff.
 */
export function* ziplist(bytes: Buffer): Generator<string, void> {
  let at = 10;
  while (at < bytes.length && bytes[at] !== END) {
    at += bytes[at] < 0xfe ? 1 : 5;
    if (at + 5 > bytes.length + 4) throw malformed('a ziplist');
    const kind = bytes[at];
    if (kind >= 0xc0) {
      const size = ZIPLIST_INTEGERS[kind] ?? 0;
      if (at + 1 + size > bytes.length || (size === 0 && (kind < 0xf1 || kind > 0xfd)))
        throw malformed('a ziplist');
      // The smallest stand in their kind: 0xf1 is 0.
      yield size === 0 ? String((kind & 0x0f) - 1) : integerAt(bytes, at + 1, size);
      at += 1 + size;
      continue;
    }
    const head = kind < 0x40 ? 1 : kind < 0x80 ? 2 : 5;
    if (at + head > bytes.length) throw malformed('a ziplist');
    const length =
      head === 1 ? kind : head === 2 ? ((kind & 0x3f) << 8) | bytes[at + 1] : bytes.readUInt32BE(at + 1);
    at += head + length;
    if (at > bytes.length) throw malformed('a ziplist');
    yield bytes.latin1Slice(at - length, at);
  }
  if (at !== bytes.length - 1) throw malformed('a ziplist');
}

/** In a zipmap: a length in 32 bits follows. */
const LONG = 0xfe;

/**
 * Redis `zipmap.c`, until 2.4: a count, per field its length and name, the value's length, a count of unused
 * bytes, the value and those, 0xff.
 */
export function* zipmap(bytes: Buffer): Generator<string, void> {
  let at = 1;
  for (let isValue = false; isValue || bytes[at] !== END; isValue = !isValue) {
    const head = (bytes[at] === LONG ? 5 : 1) + (isValue ? 1 : 0);
    if (at + head >= bytes.length || bytes[at] === END) throw malformed('a zipmap');
    const start = at + head;
    const end = start + (bytes[at] === LONG ? bytes.readUInt32LE(at + 1) : bytes[at]);
    at = end + (isValue ? bytes[start - 1] : 0);
    if (at >= bytes.length) throw malformed('a zipmap');
    yield bytes.latin1Slice(start, end);
  }
  if (at !== bytes.length - 1) throw malformed('a zipmap');
}

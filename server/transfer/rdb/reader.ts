import type { CollectionType } from '../../../storage/values/index.js';
import { Refusal } from '../../connections/resp/index.js';
import { MAX_LZF_GROWTH, unpackLzf } from './string.js';

/** First bytes of lengths in 32 and 64 bits, and of strings that are no plain bytes. */
const LENGTH_32 = 0x80;
const LENGTH_64 = 0x81;
const INTEGER_8 = 0xc0;
const INTEGER_32 = 0xc2;
const LZF = 0xc3;
/** The most that a dump may hold once it is unpacked, because it is read in one go. */
const MOST_DUMPED_BYTES = 16 << 20;
export const DUMP_TOO_LARGE =
  'ERR the value is too large: a dump of a hash, list or set may be 16 MB at most';

const NOTHING = Buffer.alloc(0);

/** Of a set the value says nothing, of a list the name. Those of a stream are as in `stream-layout.ts`. */
export type DumpedElement = readonly [name: string, value: string, expireAt?: number];

/** A collection out of a dump. */
export interface DumpedCollection {
  readonly type: CollectionType;
  readonly elements: readonly DumpedElement[];
}

/**
 * A decoder at work. It yields what it finds on the way, and `undefined` when it waits for the reader to be
 * fed. So one decoder serves a dump, which is there whole, and a file, which comes in chunks.
 */
export type Reading<Result, Found = never> = Generator<Found | undefined, Result, void>;

/** The bytes are not what their format says. */
export class Damage extends Error {}

/** Reads one thing after the other. Nothing is allocated for bytes that were only announced. */
export class Reader {
  /** Set when a string of more than `mostBytes` was passed over, and given as empty. */
  isTooLarge = false;
  /** Damage inside the value that is being read. The value's end can still be found, so a file can go on. */
  flaw: string | undefined;
  /** Bytes that were read and let go, before `bytes`. */
  private dropped = 0;
  /** The decoder goes on when so many bytes are unread. */
  private wanted = 0;
  private waiting: Buffer[] = [];
  private waitingBytes = 0;

  constructor(
    public bytes: Buffer = NOTHING,
    /** That a string may come to when it is unpacked. */
    readonly mostBytes = MOST_DUMPED_BYTES,
    /** By default behind the type that a dump begins with. */
    private at = 1,
  ) {}

  /** How many bytes it has read. */
  get position(): number {
    return this.dropped + this.at;
  }

  /** How many bytes it was given. */
  get received(): number {
    return this.dropped + this.bytes.length + this.waitingBytes;
  }

  get isUsedUp(): boolean {
    return this.at === this.bytes.length;
  }

  /** Whether the decoder can go on. If so, `bytes` up to the position are let go. */
  feed(chunk: Buffer): boolean {
    this.waiting.push(chunk);
    this.waitingBytes += chunk.length;
    if (this.received - this.position < this.wanted) return false;
    this.bytes = this.unread();
    this.dropped += this.at;
    this.at = 0;
    this.waiting = [];
    this.waitingBytes = 0;
    return true;
  }

  /** What the next `feed` may let go. */
  alreadyRead(): Buffer {
    return this.bytes.subarray(0, this.at);
  }

  unread(): Buffer {
    if (this.isUsedUp && this.waiting.length === 1) return this.waiting[0];
    return Buffer.concat([this.bytes.subarray(this.at), ...this.waiting]);
  }

  /** The next byte, which stays unread. */
  *peek(): Reading<number> {
    if (this.lacks(1)) yield;
    return this.bytes[this.at];
  }

  *byte(): Reading<number> {
    if (this.lacks(1)) yield;
    return this.bytes[this.at++];
  }

  *take(length: number): Reading<Buffer> {
    if (this.lacks(length)) yield;
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  *raw(length: number): Reading<string> {
    if (this.lacks(length)) yield;
    this.at += length;
    return this.bytes.latin1Slice(this.at - length, this.at);
  }

  *skip(length: number): Reading<void> {
    for (let left = length; left > 0; ) {
      if (this.lacks(1)) yield;
      const some = Math.min(left, this.bytes.length - this.at);
      this.at += some;
      left -= some;
    }
  }

  /** The bytes before the next line feed, which is read too. */
  *line(mostBytes: number): Reading<string> {
    for (let length = 0; length <= mostBytes; length++) {
      if (this.lacks(length + 1)) yield;
      if (this.bytes[this.at + length] !== 0x0a) continue;
      this.at += length + 1;
      return this.bytes.latin1Slice(this.at - length - 1, this.at - 1);
    }
    throw new Damage('a line does not end');
  }

  /** Redis `rdbLoadLen`: in 6, 14, 32 or 64 bits. */
  *length(): Reading<number> {
    if (this.lacks(1)) yield;
    const first = this.bytes[this.at++];
    if (first < 0x40) return first;
    if (first < LENGTH_32) {
      if (this.lacks(1)) yield;
      return ((first & 0x3f) << 8) | this.bytes[this.at++];
    }
    if (first === LENGTH_32) return (yield* this.take(4)).readUInt32BE();
    if (first === LENGTH_64) return Number((yield* this.take(8)).readBigUInt64BE());
    throw new Damage(`no length begins with the byte ${first}`);
  }

  /** A length with all its 64 bits. */
  *unsigned(): Reading<number | bigint> {
    if ((yield* this.peek()) !== LENGTH_64) return yield* this.length();
    return (yield* this.take(9)).readBigUInt64BE(1);
  }

  /**
   * As `string`, without the cost of a generator; undefined: it is not short, plain and at hand, and stays
   * unread.
   */
  shortString(): string | undefined {
    const { bytes, at } = this;
    if (at + 2 > bytes.length || bytes[at] >= LENGTH_32) return undefined;
    const start = bytes[at] < 0x40 ? at + 1 : at + 2;
    const length = bytes[at] < 0x40 ? bytes[at] : ((bytes[at] & 0x3f) << 8) | bytes[at + 1];
    if (start + length > bytes.length || length > this.mostBytes) return undefined;
    this.at = start + length;
    return bytes.latin1Slice(start, this.at);
  }

  /** Redis `rdbGenericLoadStringObject`: bytes, an integer in 1, 2 or 4, or LZF. */
  *string(): Reading<string> {
    if (this.lacks(1)) yield;
    const first = this.bytes[this.at];
    if (first >= INTEGER_8 && first <= INTEGER_32) {
      const size = 1 << (first - INTEGER_8);
      return String((yield* this.take(1 + size)).readIntLE(1, size));
    }
    if (first === LZF) this.at++;
    const stored = yield* this.length();
    const length = first === LZF ? yield* this.length() : stored;
    // LZF adds one byte to 32 at worst.
    if (length > stored * MAX_LZF_GROWTH || stored > 2 * length)
      throw new Damage('a compressed string declares an impossible length');
    if (length > this.mostBytes) {
      yield* this.skip(stored);
      this.isTooLarge = true;
      return '';
    }
    if (first !== LZF) return yield* this.raw(length);
    const text = unpackLzf(yield* this.take(stored), length);
    if (text === undefined) throw new Damage('a compressed string cannot be unpacked');
    return text;
  }

  /** Unix ms. */
  *time(): Reading<number> {
    const bytes = yield* this.take(8);
    return bytes.readInt32LE(4) * 2 ** 32 + bytes.readUInt32LE(0);
  }

  /** If so, the decoder has to yield. */
  private lacks(length: number): boolean {
    this.wanted = length;
    return this.at + length > this.bytes.length;
  }
}

/** Runs a decoder over bytes that are all there, and hands over what it finds. */
export function readAll<Result, Found>(
  reading: Reading<Result, Found>,
  onFound?: (found: Found) => void,
): Result {
  for (;;) {
    const step = reading.next();
    if (step.done) return step.value;
    if (step.value === undefined) throw new Damage('the value ends too early');
    onFound?.(step.value);
  }
}

/** What `read` makes of a value with its type in front; 'other': of a type there is not here, or damaged. */
export function readValue<T>(value: Buffer, read: (reader: Reader) => T, mostBytes?: number): T | 'other' {
  const reader = new Reader(value, mostBytes);
  let found: T | 'other' = 'other';
  try {
    found = read(reader);
  } catch (error) {
    if (!(error instanceof Damage)) throw error;
  }
  if (reader.isTooLarge) throw new Refusal(DUMP_TOO_LARGE);
  // Bytes behind all that we know of a value would be lost without a word.
  return reader.isUsedUp && reader.flaw === undefined ? found : 'other';
}

/** A string of an RDB file, and where it ends; undefined: it is no string. */
export function stringAt(
  bytes: Buffer,
  start: number,
  maxBytes: number,
): { readonly text: string; readonly end: number } | 'too long' | undefined {
  const reader = new Reader(bytes, maxBytes, start);
  try {
    const text = readAll(reader.string());
    return reader.isTooLarge ? 'too long' : { text, end: reader.position };
  } catch (error) {
    if (error instanceof Damage) return undefined;
    throw error;
  }
}

/** For an error from unpacking a string that was read whole: see `Reader.flaw`. */
export function noteFlaw(reader: Reader, error: unknown): void {
  if (!(error instanceof Damage)) throw error;
  reader.flaw ??= error.message;
}

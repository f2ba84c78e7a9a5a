import { type KeyRecord, SingleRecord, type VersionType } from '../values/index.js';

/** What is asked here of a key's place in the record cache. */
interface Entry {
  readonly db: number;
  readonly key: string;
  readonly hash: number;
  readonly record: KeyRecord | null | undefined;
  readonly body: object | null;
  readonly inRows: boolean;
}

/** What is given up at once when there is no more room. */
const SEGMENT_BYTES = 1 << 20;
/** Longer keys and values stay on the disk. */
const LONGEST = 0xffff;
/** One chain for so many bytes of rows: for two or three short ones. */
const BYTES_PER_CHAIN = 512;
const LEAST_CHAINS = 1024;

// A row: three doubles, four words, the key, the value. Behind them, as doubles: the stamps and the context, if it has them.
const HEADER_BYTES = 40;
const [OLDER, HLC, EXPIRE_AT] = [0, 1, 2];
const [HASH, KIND, WRITER, LENGTHS] = [6, 7, 8, 9];
/** The kind of a row has a byte each for the database, the type, and the numbers of doubles in the stamps and the context. */
const MOST_WRITERS = 100;
/** The kind of a row that is not to be found any more. */
const GONE = 0xffffffff;
const NOWHERE = 0;
const NONE: readonly number[] = [];

interface Segment {
  readonly bytes: Buffer;
  readonly words: Uint32Array;
  readonly numbers: Float64Array;
}

/**
 * Short records that have left the record cache, as bytes. They cost a third of decoded ones, the garbage collector does not see them, and to read
 * one takes a microsecond instead of a way to the disk.
 *
 * Rows are appended to segments, the oldest of which makes room for a new one. They are found by chains of rows with like hashes, newest first:
 * a place before the oldest segment is the end of a chain. Places count all bytes ever appended, so none comes twice.
 */
export class RowCache {
  hits = 0;
  private segments: Segment[] = [];
  /** Of each chain the place of its newest row. */
  private chains = new Float64Array(LEAST_CHAINS);
  /** Where the oldest segment begins, and where the next row goes. */
  private oldest = SEGMENT_BYTES;
  private next = SEGMENT_BYTES;

  constructor(private readonly mostBytes: () => number) {}

  get bytes(): number {
    return this.segments.length * SEGMENT_BYTES;
  }

  /** The record of an entry that has just been made, if it is here. */
  find(entry: Entry): SingleRecord | undefined {
    const place = this.placeOf(entry);
    if (place === NOWHERE) return undefined;
    this.hits++;
    const { bytes, words, numbers } = this.segmentOf(place);
    const at = place % SEGMENT_BYTES;
    const [word, number] = [at >> 2, at >> 3];
    const lengths = words[word + LENGTHS];
    const payload = at + HEADER_BYTES + (lengths >>> 16);
    const kind = words[word + KIND];
    const stamps = (payload + (lengths & LONGEST) + 7) >> 3;
    const context = stamps + ((kind >>> 16) & 0xff);
    return new SingleRecord(
      words[word + WRITER],
      numbers[number + HLC],
      ((kind >>> 8) & 0xff) as VersionType,
      numbers[number + EXPIRE_AT],
      bytes.latin1Slice(payload, payload + (lengths & LONGEST)),
      context === stamps
        ? undefined
        : { begunAt: numbers[stamps], valueAt: numbers[stamps + 1], expirySetAt: numbers[stamps + 2] },
      kind >>> 24 === 0 ? undefined : Array.from(numbers.subarray(context, context + (kind >>> 24))),
    );
  }

  /** It leaves the record cache. If it came from here, and is what it was, its row may stay; in the older half it is renewed. */
  leaves(entry: Entry): void {
    const place = this.placeOf(entry);
    if (place !== NOWHERE) {
      if (entry.inRows && place > (this.oldest + this.next) / 2) return;
      this.segmentOf(place).words[((place % SEGMENT_BYTES) >> 2) + KIND] = GONE;
    }
    if (isShort(entry)) this.append(entry, entry.record as SingleRecord);
  }

  private append({ db, key, hash }: Entry, record: SingleRecord): void {
    const { payload, stamps: times } = record;
    const stamps = times === undefined ? NONE : [times.begunAt, times.valueAt, times.expirySetAt];
    const context = record.writerCount === 1 ? NONE : record.context;
    const texts = (HEADER_BYTES + key.length + payload.length + 7) & ~7;
    const size = texts + 8 * (stamps.length + context.length);
    const place = this.roomFor(size);
    if (place === NOWHERE) return;
    this.next = place + size;
    const { bytes, words, numbers } = this.segmentOf(place);
    const at = place % SEGMENT_BYTES;
    const [word, number] = [at >> 2, at >> 3];
    const chain = this.chainOf(hash);
    numbers[number + OLDER] = this.chains[chain];
    numbers[number + HLC] = record.hlc;
    numbers[number + EXPIRE_AT] = record.expireAt;
    words[word + HASH] = hash;
    words[word + KIND] = (context.length << 24) | (stamps.length << 16) | (record.type << 8) | db;
    words[word + WRITER] = record.writer;
    words[word + LENGTHS] = (key.length << 16) | payload.length;
    bytes.latin1Write(key, at + HEADER_BYTES);
    bytes.latin1Write(payload, at + HEADER_BYTES + key.length);
    if (size > texts) numbers.set(stamps.concat(context), (at + texts) >> 3);
    this.chains[chain] = place;
  }

  /** Where so many bytes may go; NOWHERE: there is no room at all. */
  private roomFor(size: number): number {
    const left = this.oldest + this.bytes - this.next;
    if (size <= left) return this.next;
    const most = Math.floor(this.mostBytes() / SEGMENT_BYTES);
    let free: Segment | undefined;
    while (this.segments.length >= Math.max(most, 1)) {
      free = this.segments.shift();
      this.oldest += SEGMENT_BYTES;
    }
    // What is left of the last segment stays empty.
    this.next = this.oldest + this.bytes;
    if (most === 0) return NOWHERE;
    this.segments.push(free ?? newSegment());
    while (this.bytes > this.chains.length * BYTES_PER_CHAIN) this.addChains();
    return this.next;
  }

  /** Each chain becomes two that have the same rows. Those that are added from here on are in one of them. */
  private addChains(): void {
    const { chains } = this;
    this.chains = new Float64Array(2 * chains.length);
    this.chains.set(chains);
    this.chains.set(chains, chains.length);
  }

  private placeOf({ db, key, hash }: Entry): number {
    let place = this.chains[this.chainOf(hash)];
    while (place >= this.oldest) {
      const { bytes, words, numbers } = this.segmentOf(place);
      const at = place % SEGMENT_BYTES;
      const word = at >> 2;
      const kind = words[word + KIND];
      if (words[word + HASH] === hash && (kind & 0xff) === db && kind !== GONE) {
        const start = at + HEADER_BYTES;
        const length = words[word + LENGTHS] >>> 16;
        if (length === key.length && bytes.latin1Slice(start, start + length) === key) return place;
      }
      place = numbers[(at >> 3) + OLDER];
    }
    return NOWHERE;
  }

  private chainOf(hash: number): number {
    // The number of chains is a power of two.
    return hash & (this.chains.length - 1);
  }

  private segmentOf(place: number): Segment {
    return this.segments[Math.floor((place - this.oldest) / SEGMENT_BYTES)];
  }
}

/** Whether the row cache takes its record. */
export function isShort({ record, key, body }: Entry): boolean {
  return (
    record instanceof SingleRecord &&
    body === null &&
    record.writerCount <= MOST_WRITERS &&
    Math.max(record.payload.length, key.length) <= LONGEST
  );
}

function newSegment(): Segment {
  const bytes = Buffer.allocUnsafeSlow(SEGMENT_BYTES);
  const { buffer } = bytes;
  return { bytes, words: new Uint32Array(buffer), numbers: new Float64Array(buffer) };
}

import { constants } from 'node:buffer';
import { Damage, type Reader, type Reading } from '../reader.js';
import type { ReadError } from './read-error.js';

/** A batch ends when its items take about so many bytes in memory, or when the source has no more at hand. */
const BATCH_BYTES = 256 << 10;

export interface ReadOptions {
  /**
   * A key with a longer string is passed over and reported; a longer argument of a command is an error. By
   * default V8's longest string.
   */
  readonly maxStringBytes?: number;
  /** Tells the user where `maxStringBytes` comes from, and how to load a longer string. */
  readonly limitAdvice?: string;
}

export const maxStringBytesOf = ({ maxStringBytes = Number.POSITIVE_INFINITY }: ReadOptions): number =>
  Math.min(maxStringBytes, constants.MAX_STRING_LENGTH);

/** Makes items of a format's bytes. */
export interface Parser<Item> {
  readonly reader: Reader;
  items(): Reading<void, Item>;
  /** As `Reader.feed`. */
  feed(chunk: Buffer): boolean;
  /** About what the item takes in memory. */
  sizeOf(item: Item): number;
  /** The source has ended while the parser waits; undefined: it may end here. */
  cut(): ReadError | undefined;
  damaged(reason: string): ReadError;
}

/**
 * Feeds a parser, and yields its items without an `await` for each. All items before a fault come before it
 * is thrown. Returns the bytes that were taken from the source and not read. The source is never closed, so
 * that its owner can read on.
 */
export async function* batchesOf<Item>(
  parser: Parser<Item>,
  source: AsyncIterable<Buffer>,
): AsyncGenerator<Item[], Buffer> {
  const chunks = source[Symbol.asyncIterator]();
  const items = parser.items();
  for (;;) {
    const batch: Item[] = [];
    let state: ReturnType<typeof fill>;
    try {
      state = fill(batch, items, parser);
    } catch (error) {
      if (batch.length > 0) yield batch;
      throw error instanceof Damage ? parser.damaged(error.message) : error;
    }
    if (batch.length > 0) yield batch;
    if (state === 'done') return parser.reader.unread();
    if (state === 'full' || (await feed(parser, chunks))) continue;
    const cut = parser.cut();
    if (cut !== undefined) throw cut;
    return Buffer.alloc(0);
  }
}

function fill<Item>(
  batch: Item[],
  items: Reading<void, Item>,
  parser: Parser<Item>,
): 'full' | 'waits' | 'done' {
  for (let size = 0; size < BATCH_BYTES; ) {
    const { done, value } = items.next();
    if (done) return 'done';
    if (value === undefined) return 'waits';
    batch.push(value);
    size += parser.sizeOf(value);
  }
  return 'full';
}

/** false: the source has ended. */
async function feed<Item>(parser: Parser<Item>, chunks: AsyncIterator<Buffer>): Promise<boolean> {
  for (let chunk = await chunks.next(); !chunk.done; chunk = await chunks.next())
    if (chunk.value.length > 0 && parser.feed(chunk.value)) return true;
  return false;
}

/** Puts bytes back in front of a source that is being read. */
export async function* prepended(bytes: Buffer, chunks: AsyncIterator<Buffer>): AsyncGenerator<Buffer, void> {
  if (bytes.length > 0) yield bytes;
  for (let chunk = await chunks.next(); !chunk.done; chunk = await chunks.next()) yield chunk.value;
}

/** At least so many of a source's first bytes, if it has them, and the source from its beginning. */
export async function peeked(
  source: AsyncIterable<Buffer>,
  length: number,
): Promise<readonly [head: Buffer, whole: AsyncGenerator<Buffer, void>]> {
  const chunks = source[Symbol.asyncIterator]();
  let head: Buffer = Buffer.alloc(0);
  while (head.length < length) {
    const chunk = await chunks.next();
    if (chunk.done) break;
    head = Buffer.concat([head, chunk.value]);
  }
  return [head, prepended(head, chunks)];
}

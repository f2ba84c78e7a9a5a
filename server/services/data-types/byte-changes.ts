// Finds the bytes in which two strings differ. A string counts as zeros beyond its end.

import { ChunkedString, type RangeWrite } from '../../../storage/values/index.js';
import type { Text } from '../table/index.js';
import { PIECE_BYTES } from './key-commands.js';

/** Bytes are compared in blocks of this size. A shorter gap between changes is not worth another command. */
const BLOCK_BYTES = 64;

/** Yields short, ascending ranges of `after`, outside of which it equals `before`. */
export function* rangesToCompare(
  before: Text,
  after: Text,
): Generator<readonly [start: number, end: number]> {
  const { length } = after;
  if (!isStoredInChunks(before) || !isStoredInChunks(after)) {
    for (let at = 0; at < length; at += PIECE_BYTES) yield [at, Math.min(length, at + PIECE_BYTES)];
    return;
  }
  const { chunkBytes } = after;
  let [start, end] = [0, 0];
  for (const index of before.chunksApartFrom(after)) {
    const at = index * chunkBytes;
    if (at >= length) break;
    if (at > end || end - start >= PIECE_BYTES) {
      if (end > start) yield [start, end];
      start = at;
    }
    end = Math.min(length, at + chunkBytes);
  }
  if (end > start) yield [start, end];
}

function isStoredInChunks(text: Text): text is ChunkedString {
  return text instanceof ChunkedString && text.unstoredBytes === 0;
}

/** Returns the writes that turn `before` into `after`. Both are slices that begin at `offset`. */
export function writesBetween(before: string, after: string, offset: number): RangeWrite[] {
  const { length } = after;
  const old = before.padEnd(length, '\0');
  const writes: RangeWrite[] = [];
  if (old === after) return writes;
  const differsAt = (at: number): boolean =>
    old.slice(at, at + BLOCK_BYTES) !== after.slice(at, at + BLOCK_BYTES);
  for (let at = 0; at < length; at += BLOCK_BYTES) {
    if (!differsAt(at)) continue;
    let start = at;
    while (at < length && differsAt(at)) at += BLOCK_BYTES;
    let end = Math.min(at, length);
    while (old[start] === after[start]) start++;
    while (old[end - 1] === after[end - 1]) end--;
    writes.push([offset + start, after.slice(start, end)]);
  }
  return writes;
}

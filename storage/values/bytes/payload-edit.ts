// Encodes a payload as an edit of an earlier payload, so that a change carries only the bytes that differ.

import { withPooledBuffer } from '../spare-buffers.js';
import { crc32 } from './checksum.js';
import { crc32OfText } from './text-checksum.js';

/**
 * An edit builds the new payload from pieces, each a part of the old payload and then some new bytes. Frozen:
 *
 *     u32 length of the result | u32 crc32 of the result
 *     per piece: u32 start, u32 length of the old part | u32 length, new bytes
 */
const HEAD_BYTES = 8;
const PIECE_BYTES = 12;
/** A range of this many bytes is sent whole if it differs anywhere. */
const BLOCK_BYTES = 32;
/** An edit may always have this many new bytes. Beyond that, it may have a quarter of the payload. */
const FEW_BYTES = 256;

interface Piece {
  readonly start: number;
  readonly kept: number;
  readonly added: string;
}

/** Returns the edit that turns `before` into `after`, or undefined if it would save little. */
export function computePayloadEdit(before: string, after: string): string | undefined {
  // Bytes behind an insertion or a removal have moved, so the common end is matched from behind.
  const tail = before.length === after.length ? 0 : commonTail(before, after);
  const [oldEnd, end] = [before.length - tail, after.length - tail];
  const shared = Math.min(oldEnd, end);
  const ranges = differingRanges(before, after, shared, Math.max(FEW_BYTES, after.length / 4) - end + shared);
  if (ranges === undefined) return undefined;
  const pieces: Piece[] = [];
  let start = 0;
  for (const [from, to] of [...ranges, [shared, end]]) {
    pieces.push({ start, kept: from - start, added: after.slice(from, to) });
    start = to;
  }
  if (tail > 0) pieces.push({ start: oldEnd, kept: tail, added: '' });
  return encode(pieces, after);
}

/** Returns an edit that gives `after`, whatever it is applied to. */
export function fullReplacementEdit(after: string): string {
  return encode([{ start: 0, kept: 0, added: after }], after);
}

/** The length of the payload that the edit gives. */
export function lengthAfterEdit(edit: string): number {
  return Buffer.from(edit.slice(0, 4), 'latin1').readUInt32BE(0);
}

/** Applies an edit to `before`. Returns undefined if the edit was made for another payload. */
export function applyPayloadEdit(before: string, edit: string): string | undefined {
  const bytes = Buffer.from(edit, 'latin1');
  // Return the same string if nothing changes, as after `HEXPIRE`, so that both versions share its memory.
  if (keepsAll(bytes, before.length))
    return crc32OfText(before) === bytes.readUInt32BE(4) ? before : undefined;
  return withPooledBuffer(bytes.readUInt32BE(0), (out) => {
    let end = 0;
    for (let at = HEAD_BYTES; at < bytes.length;) {
      const start = bytes.readUInt32BE(at);
      end += out.latin1Write(before.slice(start, start + bytes.readUInt32BE(at + 4)), end);
      const added = at + PIECE_BYTES;
      at = added + bytes.readUInt32BE(at + 8);
      end += bytes.copy(out, end, added, at);
    }
    return end === out.length && crc32(out, 0) === bytes.readUInt32BE(4) ? out.latin1Slice() : undefined;
  });
}

function keepsAll(edit: Buffer, length: number): boolean {
  return (
    edit.length === HEAD_BYTES + PIECE_BYTES &&
    edit.readUInt32BE(0) === length &&
    edit.readUInt32BE(HEAD_BYTES) === 0 &&
    edit.readUInt32BE(HEAD_BYTES + 4) === length
  );
}

function encode(pieces: readonly Piece[], after: string): string {
  const out = Buffer.allocUnsafe(
    pieces.reduce((sum, one) => sum + PIECE_BYTES + one.added.length, HEAD_BYTES),
  );
  let at = out.writeUInt32BE(crc32OfText(after), out.writeUInt32BE(after.length, 0));
  for (const { start, kept, added } of pieces) {
    at = out.writeUInt32BE(added.length, out.writeUInt32BE(kept, out.writeUInt32BE(start, at)));
    at += out.latin1Write(added, at);
  }
  return out.latin1Slice();
}

/**
 * Lists the ranges below `end` in which the payloads differ, or returns undefined if they take more than
 * `room` bytes. It halves the ranges, because strings compare much faster whole than byte by byte.
 */
function differingRanges(a: string, b: string, end: number, room: number): [number, number][] | undefined {
  const ranges: [number, number][] = [];
  let left = room;
  const visit = (from: number, to: number): void => {
    if (left < 0 || a.slice(from, to) === b.slice(from, to)) return;
    if (to - from > BLOCK_BYTES) {
      const middle = (from + to) >>> 1;
      visit(from, middle);
      return visit(middle, to);
    }
    left -= to - from;
    const last = ranges.at(-1);
    if (last?.[1] === from) last[1] = to;
    else ranges.push([from, to]);
  };
  visit(0, end);
  return left < 0 ? undefined : ranges;
}

/** The length of the common end of two payloads, to within a block. */
function commonTail(a: string, b: string): number {
  const most = Math.min(a.length, b.length);
  // After an `APPEND` of what the string ends with, a match from behind would shift the rest for nothing.
  if (a.slice(0, most) === b.slice(0, most)) return 0;
  const partOf = (text: string, from: number, to: number): string =>
    text.slice(text.length - to, text.length - from);
  let same = 0;
  for (let limit = most; limit - same > BLOCK_BYTES;) {
    const middle = (same + limit) >>> 1;
    if (partOf(a, same, middle) === partOf(b, same, middle)) same = middle;
    else limit = middle;
  }
  return same;
}

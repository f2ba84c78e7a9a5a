import { Output } from './output.js';

/** Upper bound on the bytes that one byte of LZF data can decompress to. */
export const MAX_LZF_GROWTH = 264;

/**
 * Decompresses LZF data, which consists of literal runs and back references. Returns undefined if it is
 * malformed or the result does not have `length` bytes.
 */
export function unpackLzf(from: Buffer, length: number): string | undefined {
  const to = Buffer.allocUnsafe(length);
  let at = 0;
  for (let i = 0; i < from.length;) {
    const control = from[i++];
    if (control < 32) {
      const run = control + 1;
      if (i + run > from.length || at + run > length) return undefined;
      // For so few bytes a loop is faster than `copy`.
      for (const end = at + run; at < end;) to[at++] = from[i++];
      continue;
    }
    const count = (control >> 5 === 7 ? 7 + from[i++] : control >> 5) + 2;
    const back = ((control & 0x1f) << 8) + from[i++] + 1;
    // The test is negated so that it also catches NaN, which results from reading past the end of `from`.
    if (!(back <= at && at + count <= length)) return undefined;
    // Copy byte by byte, because a back reference may overlap the bytes that it produces.
    for (const end = at + count; at < end; at++) to[at] = to[at - back];
  }
  return at === length ? to.latin1Slice() : undefined;
}

export function packedString(text: string): readonly Buffer[] {
  const out = new Output();
  out.string(text);
  return [...out.take()];
}

export function packedLength(length: number): Buffer {
  const out = new Output();
  out.length(length);
  return Buffer.concat([...out.take()]);
}

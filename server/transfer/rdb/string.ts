import { Output } from './output.js';

/** LZF makes no more than so many bytes of one. */
export const MAX_LZF_GROWTH = 264;

/** LZF: runs of bytes as they are, and references to what came before. */
export function unpackLzf(from: Buffer, length: number): string | undefined {
  const to = Buffer.allocUnsafe(length);
  let at = 0;
  for (let i = 0; i < from.length; ) {
    const control = from[i++];
    if (control < 32) {
      const run = control + 1;
      if (i + run > from.length || at + run > length) return undefined;
      // For so few bytes this is faster than `copy`.
      for (const end = at + run; at < end; ) to[at++] = from[i++];
      continue;
    }
    const count = (control >> 5 === 7 ? 7 + from[i++] : control >> 5) + 2;
    const back = ((control & 0x1f) << 8) + from[i++] + 1;
    // Past the end of `from` these are no numbers.
    if (!(back <= at && at + count <= length)) return undefined;
    // Byte by byte: it may refer to what it writes.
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

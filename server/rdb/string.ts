import { Output } from './output.js';

/** LZF makes no more than so many bytes of one. */
const MAX_GROWTH = 264;

/** A string of an RDB file, and where it ends. */
export interface Found {
  readonly text: string;
  readonly end: number;
}

/** Redis `rdbGenericLoadStringObject`: bytes, an integer in 1, 2 or 4, or LZF; undefined: it is no string. */
export function stringAt(bytes: Buffer, start: number, maxBytes: number): Found | 'too long' | undefined {
  const kind = bytes[start];
  if (kind >= 0xc0 && kind <= 0xc2) {
    const size = 1 << (kind - 0xc0);
    const end = start + 1 + size;
    return bytes.length >= end ? { text: String(bytes.readIntLE(start + 1, size)), end } : undefined;
  }
  const isPacked = kind === 0xc3;
  const here = lengthAt(bytes, isPacked ? start + 1 : start);
  const whole = isPacked && here ? lengthAt(bytes, here.end) : here;
  if (here === undefined || whole === undefined || whole.end + here.value > bytes.length) return undefined;
  if (isPacked && whole.value > here.value * MAX_GROWTH) return undefined;
  if (whole.value > maxBytes) return 'too long';
  const end = whole.end + here.value;
  const content = bytes.subarray(whole.end, end);
  const text = isPacked ? unpack(content, whole.value) : content.latin1Slice();
  return text === undefined ? undefined : { text, end };
}

/** A length in 6, 14, 32 or 64 bits, and where it ends. */
export function lengthAt(
  bytes: Buffer,
  at: number,
): { readonly value: number; readonly end: number } | undefined {
  const first = bytes[at];
  if (first < 0x40) return { value: first, end: at + 1 };
  if (first < 0x80 && at + 2 <= bytes.length)
    return { value: ((first & 0x3f) << 8) | bytes[at + 1], end: at + 2 };
  if (first === 0x80 && at + 5 <= bytes.length) return { value: bytes.readUInt32BE(at + 1), end: at + 5 };
  if (first === 0x81 && at + 9 <= bytes.length)
    return { value: Number(bytes.readBigUInt64BE(at + 1)), end: at + 9 };
  return undefined;
}

/** LZF: runs of bytes as they are, and references to what came before. */
function unpack(from: Buffer, length: number): string | undefined {
  const to = Buffer.allocUnsafe(length);
  let at = 0;
  for (let i = 0; i < from.length; ) {
    const control = from[i++];
    if (control < 32) {
      const run = control + 1;
      if (i + run > from.length || at + run > length) return undefined;
      from.copy(to, at, i, i + run);
      i += run;
      at += run;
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

import { constants } from 'node:buffer';

/** From here on a part of a string is copied out of it, if it is much shorter than the whole. */
const LONG = 1024;
const MANY_STRINGS = 8;

/** Several byte strings as one: a line of their lengths, then the strings. undefined: no string can be so long. */
export function packStrings(strings: readonly string[]): string | undefined {
  const lengths = lengthsOf(strings);
  let sum = 0;
  for (const { length } of strings) sum += length;
  if (lengths.length + 1 + sum > constants.MAX_STRING_LENGTH) return undefined;
  // Joined, it is one piece in memory.
  if (strings.length === 2) return [lengths, '\n', strings[0], strings[1]].join('');
  return [lengths, '\n'].concat(strings).join('');
}

/** Appending is quickest for few strings, but takes two objects for each. */
function lengthsOf(strings: readonly string[]): string {
  if (strings.length > MANY_STRINGS) return `${strings.map(({ length }) => length).join(' ')} `;
  let lengths = '';
  for (const { length } of strings) lengths += `${length} `;
  return lengths;
}

/** Of bytes (latin1). V8 keeps the whole of a long string in memory for as long as there is a part of it: a copy lets it go. */
export function partOf(whole: string, from: number, to: number): string {
  const part = whole.slice(from, to);
  return whole.length >= LONG && part.length < whole.length / 2 ? copyOf(part) : part;
}

/** V8 copies a shorter part by itself. */
const SHORTEST_PART = 13;

/** Most keys go through here: it takes half as long as by a buffer of their own. */
const scratch = Buffer.allocUnsafeSlow(256);

/** For what stays longer than whatever it may be a part of. Takes 0.15 µs. */
export function copyOf(text: string): string {
  if (text.length < SHORTEST_PART) return text;
  if (text.length > scratch.length) return Buffer.from(text, 'latin1').latin1Slice();
  scratch.latin1Write(text, 0);
  return scratch.latin1Slice(0, text.length);
}

/** undefined when it is garbled. */
export function unpackStrings(packed: string): string[] | undefined {
  const end = packed.indexOf('\n');
  if (end < 0) return undefined;
  const strings: string[] = [];
  let at = end + 1;
  // Below 0: no digit of the next length has been read.
  let length = -1;
  for (let i = 0; i < end; i++) {
    const digit = packed.charCodeAt(i) - 48;
    if (digit >= 0 && digit <= 9) {
      length = Math.max(length, 0) * 10 + digit;
    } else {
      if (length < 0 || packed[i] !== ' ' || at + length > packed.length) return undefined;
      strings.push(partOf(packed, at, at + length));
      at += length;
      length = -1;
    }
  }
  return length < 0 && at === packed.length ? strings : undefined;
}

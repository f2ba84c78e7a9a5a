// Replies of RESP2 and RESP3 in the notation of the recordings, which README.md describes.

import { itemAt } from '../harness/reply-end.js';

/** Text in UTF-8, or other bytes. */
export type Word = string | { readonly hex: string };

export type Value =
  | Word
  | number
  | boolean
  | null
  | readonly Value[]
  | { readonly simple: string }
  | { readonly error: string }
  | { readonly double: string }
  | { readonly integer: string }
  | { readonly nullArray: true }
  | { readonly set: readonly Value[] }
  | { readonly map: readonly (readonly Value[])[] };

/** Returns the bytes of a word as a latin1 string. */
export function bytesOf(word: Word | number): string {
  return (typeof word === 'object' ? Buffer.from(word.hex, 'hex') : Buffer.from(String(word))).toString(
    'latin1',
  );
}

/** Parses the bytes of one whole reply. */
export function valueIn(bytes: string): Value {
  let at = 0;
  const next = (): Value => {
    const start = at;
    const { end, elements } = itemAt(bytes, start);
    const lineEnd = bytes.indexOf('\r\n', start);
    const line = Buffer.from(bytes.slice(start + 1, lineEnd), 'latin1').toString();
    at = end;
    const items = Array.from({ length: elements }, next);
    const forms: Record<string, () => Value> = {
      '+': () => ({ simple: line }),
      '-': () => ({ error: line }),
      ':': () => (Number.isSafeInteger(Number(line)) ? Number(line) : { integer: line }),
      ',': () => ({ double: line }),
      '#': () => line === 't',
      _: () => null,
      $: () => (line === '-1' ? null : wordOf(bytes.slice(lineEnd + 2, end - 2))),
      '=': () => forms['$'](),
      '*': () => (line === '-1' ? { nullArray: true } : items),
      '~': () => ({ set: items }),
      '%': () => ({ map: groupsOf(items, 2) }),
    };
    return forms[bytes[start]]();
  };
  return next();
}

export function groupsOf(items: readonly Value[], size: number): Value[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) =>
    items.slice(i * size, (i + 1) * size),
  );
}

function wordOf(bytes: string): Word {
  const raw = Buffer.from(bytes, 'latin1');
  const text = raw.toString();
  return raw.includes(0) || bytesOf(text) !== bytes ? { hex: raw.toString('hex') } : text;
}

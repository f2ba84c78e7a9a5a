/** A plain value, or the first line of an aggregate. */
interface Item {
  /** It lies beyond the bytes at hand while the item is incomplete. */
  readonly end: number;
  /** The number of values that follow and belong to it. */
  readonly elements: number;
}

/**
 * The item that begins at `at` in `bytes` (latin1), in RESP2 and RESP3. A deliberately plain reading of the
 * protocol specification, independent of the code under test.
 */
export function itemAt(bytes: string, at: number): Item {
  const line = bytes.indexOf('\r\n', at);
  if (line < 0) return { end: bytes.length + 1, elements: 0 };
  const next = line + 2;
  switch (bytes[at]) {
    case '+':
    case '-':
    case ':':
    case ',':
    case '#':
    case '_':
    case '(':
      return { end: next, elements: 0 };
    case '$':
    case '=':
    case '!': {
      const length = Number(bytes.slice(at + 1, line));
      return { end: length < 0 ? next : next + length + 2, elements: 0 };
    }
    case '*':
    case '~':
    case '>':
      return { end: next, elements: Math.max(0, Number(bytes.slice(at + 1, line))) };
    case '%':
      return { end: next, elements: 2 * Number(bytes.slice(at + 1, line)) };
    default:
      throw new Error(`no reply begins with ${JSON.stringify(bytes.slice(at, at + 40))}`);
  }
}

/** Where the reply that begins at `at` ends in `bytes`; -1 when it is not all there yet. */
export function replyEnd(bytes: string, at: number): number {
  for (let missing = 1; missing > 0;) {
    const { end, elements } = itemAt(bytes, at);
    if (end > bytes.length) return -1;
    missing += elements - 1;
    at = end;
  }
  return at;
}

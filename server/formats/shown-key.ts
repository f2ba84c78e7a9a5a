import { isUtf8 } from 'node:buffer';

/** In quotes, on one line. A string is latin1 bytes. */
export function shownKey(key: Buffer | string): string {
  const bytes = typeof key === 'string' ? Buffer.from(key, 'latin1') : key;
  return JSON.stringify(bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1'));
}

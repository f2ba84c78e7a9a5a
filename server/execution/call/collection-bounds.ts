import type { Content } from '../../../cluster/versions/index.js';
import { LargeVersion } from '../../../storage/values/index.js';
import { Refusal } from '../../connections/resp/index.js';

/** As in Redis. */
const MOST_ELEMENTS = 2 ** 32 - 1;
/** Of a key's name an error shows so many bytes. */
const SHOWN_KEY_BYTES = 128;

/** The content for `key`, unless it is too large: that ends the command. */
export function allowed(key: string, content: Content): Content {
  if (content instanceof LargeVersion && content.collection.elements.size > MOST_ELEMENTS)
    throw new Refusal(`ERR ${quoted(key)} would have more than ${MOST_ELEMENTS} elements`);
  return content;
}

/** A key's name in an error line. */
export function quoted(key: string): string {
  return `'${key.slice(0, SHOWN_KEY_BYTES).replace(/[\r\n]/g, ' ')}'`;
}

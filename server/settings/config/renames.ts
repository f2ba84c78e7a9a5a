import { toWire } from '../../connections/resp/index.js';
import { wordsOf } from './words.js';

export type Rename = readonly [from: string, to: string];

export const RENAMES_ALLOWED = 'a command and its new name, or "" for none; any number of such pairs';

/** The setting `rename-command`; undefined: a new name is missing. */
export function parseRenames(text: string): Rename[] | undefined {
  const words = wordsOf(text);
  if (words === undefined || words.length % 2 !== 0) return undefined;
  return words.flatMap((word, i): Rename[] => (i % 2 === 0 ? [[word, words[i + 1]]] : []));
}

/** As the names come from clients, and in lower case. */
export function renamesOnWire(renames: readonly Rename[]): Rename[] {
  return renames.map(([from, to]) => [toWire(from).toLowerCase(), toWire(to).toLowerCase()]);
}

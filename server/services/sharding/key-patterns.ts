import type { CrossSlotUse } from '../../../cluster/membership/index.js';

/** The most colon-separated parts in a key pattern. `MOST_CHARS` limits its length. */
const MOST_PARTS = 3;
const MOST_CHARS = 40;
/** The most patterns that are listed for keys without a common prefix. */
const MOST_PATTERNS = 3;
/** Matches the leading characters that need no escaping in `slot-prefixes`, the log or JSON. */
const PLAIN = /^[!#-)+-[\]-z|~]*/;
/** Matches a part of a key that looks like an ID: it contains a digit, or has more than 16 characters. */
const ID = /\d|^.{17}/;

/**
 * Describes keys that were used together by patterns of their prefixes, with `*` in place of IDs. `prefix` is
 * the entry for `slot-prefixes` that would put them in one slot, or empty if there is none.
 */
export function patternsOf(keys: readonly string[]): Omit<CrossSlotUse, 'command'> {
  const prefix = patternOf(commonStart(keys));
  // A hash tag overrides `slot-prefixes`, so suggest no prefix if a key has one.
  if (prefix !== '') return { keys: `${prefix}*`, prefix: keys.some(hasTag) ? '' : prefix };
  const starts = new Set<string>();
  for (const key of keys) {
    starts.add(`${patternOf(key.slice(0, key.indexOf(':') + 1 || key.length))}*`);
    if (starts.size === MOST_PATTERNS) break;
  }
  return { keys: [...starts].sort().join(' '), prefix: '' };
}

/**
 * Returns the current `slot-prefixes` value (`given`), extended by the prefixes that keep each of these uses
 * in one slot. Returns an empty string if no use has such a prefix.
 */
export function prefixesFor(uses: readonly CrossSlotUse[], given: string): string {
  const wanted = [...new Set(uses.map(({ prefix }) => forSiblings(prefix)).filter(Boolean))].sort();
  // The first matching pattern decides a key's slot, so drop prefixes that a shorter one covers.
  const widest = wanted.filter((one) => !wanted.some((other) => other !== one && one.startsWith(other)));
  if (widest.length === 0) return '';
  return [...new Set([...widest, ...given.split(' ')])].join(' ').trim();
}

/** Makes the prefix of one queue, `bull:mail:`, fit the next one too. Each still gets a slot of its own. */
function forSiblings(prefix: string): string {
  return prefix.replace(/(?<=:)[^:]+:$/, '*:');
}

function commonStart(keys: readonly string[]): string {
  const [first] = keys;
  let length = first.length;
  for (const key of keys) {
    let same = 0;
    while (same < length && key.charCodeAt(same) === first.charCodeAt(same)) same++;
    length = same;
  }
  return first.slice(0, length);
}

/**
 * Returns a pattern of the leading parts of `start` that end in a colon, with `*` in place of IDs. For text
 * without a colon, returns up to 16 characters before the first digit.
 */
function patternOf(start: string): string {
  const parts = PLAIN.exec(start)![0].split(':');
  if (parts.length === 1) return /^\D{0,16}/.exec(parts[0])![0];
  let pattern = '';
  for (const part of parts.slice(0, Math.min(parts.length - 1, MOST_PARTS))) {
    const next = `${pattern}${ID.test(part) ? '*' : part}:`;
    if (next.length > MOST_CHARS) break;
    pattern = next;
  }
  return pattern;
}

function hasTag(key: string): boolean {
  return /^[^{]*\{[^}]+\}/.test(key);
}

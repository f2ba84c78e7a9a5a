import type { CrossSlotUse } from '../../../cluster/membership/index.js';

/** Parts of a key, and chars, that a pattern has at most. */
const MOST_PARTS = 3;
const MOST_CHARS = 40;
/** Patterns named for keys that do not begin alike. */
const MOST_PATTERNS = 3;
/** Chars that can stand in `slot-prefixes`, in a log and in JSON as they are. */
const PLAIN = /^[!#-)+-[\]-z|~]*/;
/** A part of a key that names one thing of many: a number, a token. */
const ID = /\d|^.{17}/;

/** How keys that were used together begin, without what tells one user or job from the next. */
export function patternsOf(keys: readonly string[]): Omit<CrossSlotUse, 'command'> {
  const prefix = patternOf(commonStart(keys));
  // A hash tag counts more than any prefix.
  if (prefix !== '') return { keys: `${prefix}*`, prefix: keys.some(hasTag) ? '' : prefix };
  const starts = new Set<string>();
  for (const key of keys) {
    starts.add(`${patternOf(key.slice(0, key.indexOf(':') + 1 || key.length))}*`);
    if (starts.size === MOST_PATTERNS) break;
  }
  return { keys: [...starts].sort().join(' '), prefix: '' };
}

/**
 * The value of `slot-prefixes` that keeps each of these uses in one slot, as far as any does. `given`: the
 * present one.
 */
export function prefixesFor(uses: readonly CrossSlotUse[], given: string): string {
  const wanted = [...new Set(uses.map(({ prefix }) => prefix).filter((prefix) => prefix !== ''))].sort();
  // The first pattern that fits a key counts.
  const widest = wanted.filter((one) => !wanted.some((other) => other !== one && one.startsWith(other)));
  if (widest.length === 0) return '';
  return [...new Set([...widest, ...given.split(' ')])].join(' ').trim();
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

/** Whole parts up to a colon, with `*` for an id; of a text without a colon, its first word. */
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

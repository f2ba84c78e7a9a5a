import { LIST, SET, SORTED_SET, TOMBSTONE } from '../../../storage/values/index.js';
import { parseScore } from '../../protocol/formats/index.js';
import { wrongType } from '../../protocol/resp/index.js';
import type { ServerCall, ServerCommandSpec } from '../../services/call/index.js';
import { type NewElement, ONE_KEY, storeKeyOf } from '../../services/table/index.js';
import { membersIn } from '../sorted-sets/members.js';
import type { KeyPattern } from './key-pattern.js';
import { ELSEWHERE, parseSort, type SortOptions } from './sort-options.js';

const NO_NUMBER = "ERR One or more scores can't be converted into double";
/** The least memory of a key that a pattern has formed, in addition to its name. */
const KEY_BYTES = 200;

/**
 * Returns the elements of a list, set or sorted set, or none if the key is missing. Throws WRONGTYPE for
 * other types.
 */
function elementsOf(call: ServerCall, key: string): readonly string[] {
  const type = call.typeOf(key);
  switch (type) {
    case TOMBSTONE:
      return [];
    case LIST:
      return Array.from(call.elements(key, type), ([, element]) => element);
    case SET:
      return [...call.elements(key, type).names()];
    case SORTED_SET: {
      const members = membersIn(call.elements(key, type));
      return members.slice(0, members.size).map(([member]) => member);
    }
    default:
      return wrongType();
  }
}

function byBytes(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

interface Weighed {
  readonly element: string;
  /**
   * The text to sort by: the element itself, or its BY value. It is undefined if the BY pattern finds no
   * value.
   */
  readonly text: string | undefined;
  readonly number: number;
}

/** Returns the sorted elements, or an error line if a numeric sort meets a value that is not a number. */
function sorted(
  call: ServerCall,
  elements: readonly string[],
  { by, isAlpha, isDescending }: SortOptions,
): readonly string[] | string {
  const weighed: Weighed[] = [];
  for (const element of elements) {
    const text = by === undefined ? element : by.valueFor(call, element);
    const number = isAlpha || text === undefined ? 0 : parseScore(text);
    if (number === undefined) return NO_NUMBER;
    weighed.push({ element, text, number });
  }
  const sign = isDescending ? -1 : 1;
  weighed.sort(
    (a, b) => sign * (isAlpha ? byText(a, b) : a.number - b.number || byBytes(a.element, b.element)),
  );
  return weighed.map(({ element }) => element);
}

/** Compares the sort texts byte by byte. Elements without a text come first. */
function byText({ text: a }: Weighed, { text: b }: Weighed): number {
  if (a === undefined || b === undefined) return a === b ? 0 : a === undefined ? -1 : 1;
  return byBytes(a, b);
}

/** Applies SORT's LIMIT. As in Redis, a negative offset counts as 0, and a negative count means no limit. */
function limited(elements: readonly string[], { offset, count }: SortOptions): readonly string[] {
  const start = Math.max(offset, 0);
  return elements.slice(start, count < 0 ? undefined : start + count);
}

/**
 * Makes the keys that the patterns form for these elements readable. Returns false if one is in a slot that
 * the command may not use.
 */
function reach(call: ServerCall, patterns: readonly KeyPattern[], elements: readonly string[]): boolean {
  const keys = new Set<string>();
  let bytes = 0;
  for (const pattern of patterns)
    for (const element of elements) {
      const key = pattern.keyFor(element);
      if (key === undefined || keys.has(key)) continue;
      keys.add(key);
      bytes += key.length;
      call.whole.workingSet.expectValues(bytes, bytes + keys.size * KEY_BYTES);
    }
  return call.reach(keys);
}

/** Yields the result one value at a time, because all of it may be far larger than the stored values. */
function* resultOf(
  call: ServerCall,
  elements: readonly string[],
  get: readonly KeyPattern[],
): Iterable<string | undefined> {
  if (get.length === 0) yield* elements;
  else for (const element of elements) for (const pattern of get) yield pattern.valueFor(call, element);
}

function* asList(values: Iterable<string | undefined>): Iterable<NewElement> {
  for (const value of values) yield ['', value ?? ''];
}

function sort(call: ServerCall, mayStore: boolean): void {
  const { argv, reply } = call;
  const options = parseSort(call, mayStore);
  if (typeof options === 'string') return reply.error(options);
  const elements = elementsOf(call, argv[1]);
  const { by, get, storeKey } = options;
  const isUnsorted = by !== undefined && !by.hasStar;
  let ordered: readonly string[] | string;
  // A set has no defined order, so sort it anyway. Otherwise two servers could store different lists.
  if (isUnsorted && call.typeOf(argv[1]) === SET)
    ordered = sorted(call, elements, { ...options, by: undefined, isAlpha: true });
  else if (isUnsorted) ordered = options.isDescending ? elements.toReversed() : elements;
  else {
    if (by !== undefined && !reach(call, [by], elements)) return reply.error(ELSEWHERE('BY'));
    ordered = sorted(call, elements, options);
  }
  if (typeof ordered === 'string') return reply.error(ordered);

  const chosen = limited(ordered, options);
  if (!reach(call, get, chosen)) return reply.error(ELSEWHERE('GET'));
  const found = resultOf(call, chosen, get);
  const count = chosen.length * Math.max(1, get.length);
  if (storeKey === undefined) {
    reply.array(count);
    for (const one of found) reply.bulk(one);
    return;
  }
  if (count === 0) call.remove(storeKey);
  else call.replace(storeKey, LIST, asList(found), 0);
  reply.integer(count);
}

const COMMON = {
  arity: -2,
  keys: ONE_KEY,
  group: 'generic',
  notInGroup: true,
  reaches: true,
  // A list may have one element many times, so a single GET pattern can repeat a value.
  magnifies: (argv: readonly string[]): boolean => argv.some((word) => word.toLowerCase() === 'get'),
  extraCategories: ['@set', '@sortedset', '@list', '@dangerous'],
  complexity: 'O(N*log(N)) for N elements',
} as const;
const OPTIONS = 'key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]';

export const sortCommands: readonly ServerCommandSpec[] = [
  {
    ...COMMON,
    name: 'sort',
    flags: ['write', 'denyoom', 'movablekeys'],
    keysOf(argv, db) {
      const stored = storeKeyOf(argv);
      return [argv[1], ...(stored === undefined ? [] : [stored])].map((key) => ({ db, key }));
    },
    readsAs: (argv) => (argv.some((word) => word.toLowerCase() === 'store') ? undefined : 'sort_ro'),
    since: '1.0.0',
    summary: 'Orders the elements of a list, set or sorted set, and can write the result to a key',
    note: 'The keys of the patterns may be in any slots; with STORE on a sharded cluster all must share one',
    syntax: `SORT ${OPTIONS} [STORE destination]`,
    run: (call) => sort(call, true),
  },
  {
    ...COMMON,
    name: 'sort_ro',
    flags: ['readonly', 'movablekeys'],
    since: '7.0.0',
    summary: 'SORT without the option that writes',
    syntax: `SORT_RO ${OPTIONS}`,
    run: (call) => sort(call, false),
  },
];

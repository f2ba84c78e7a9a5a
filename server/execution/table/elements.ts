import { ELEMENT_OVERHEAD, type LargeElements, textOf } from '../../../storage/values/index.js';

/** Counts what a command keeps in memory of a large collection. Both throw a `Refusal` where so many more bytes do not fit. */
export interface Meter {
  take(bytes: number): void;
  /** Counts nothing: it refuses before the work what would be refused at its end. */
  expect(bytes: number): void;
}

type Pair = readonly [name: string, value: string];

/** The elements of a collection, in the order in which they came. `slice`, `names` and the iterator count as copies; `walk` does not. */
export interface Elements extends Iterable<readonly [name: string, value: string]> {
  readonly size: number;
  has(name: string): boolean;
  get(name: string): string | undefined;
  /** When the element expires, Unix ms; 0: never, or it is not there. */
  expiryOf(name: string): number;
  names(): Iterable<string>;
  /** Those from one index up to another: of a large collection too this takes no longer than they are many. */
  slice(start: number, end: number): readonly (readonly [name: string, value: string])[];
  /** What a large collection is kept in; undefined: it is small. */
  readonly large: LargeElements | undefined;
  /** undefined: it is small, or no command reads it. */
  readonly meter?: Meter | undefined;
}

/** So many names are looked up one by one. */
const FEW = 4;
/** The pages of so many elements are read together, and used before the cache lets go of them. */
const AT_ONCE = 512;
const BYTES_AT_ONCE = 1 << 20;
/** A command that names more elements reads their pages itself. */
const LOADED_BEFORE = 128;
/** The average size of elements says enough about so many. */
const MANY = 10_000;

/** The same names, for a loop that looks each one up: their pages are read ahead, many at a time. */
export function ahead({ large }: Pick<Elements, 'large'>, names: readonly string[]): Iterable<string> {
  return names.length <= FEW || large === undefined ? names : fetched(large, names);
}

function* fetched(large: LargeElements, names: readonly string[]): Iterable<string> {
  for (let at = 0; at < names.length; at += AT_ONCE) {
    const some = names.slice(at, at + AT_ONCE);
    large.fetch(some);
    yield* some;
  }
}

/** The elements that a command names, if it has few enough to have their pages loaded before it runs. */
export function namedElements(
  { elementAt, elementStep }: { readonly elementAt?: number; readonly elementStep?: number },
  argv: readonly string[],
): readonly string[] | undefined {
  if (elementAt === undefined) return undefined;
  const first = elementAt < 0 ? argv.length + elementAt : elementAt;
  if (elementStep === undefined) return [argv[first]];
  if (argv.length > Math.abs(elementStep) * LOADED_BEFORE) return undefined;
  const names: string[] = [];
  for (let at = first; at > 1 && at < argv.length; at += elementStep) names.push(argv[at]);
  return names;
}

/** Those of these names that are there, each once. */
export function among(elements: Elements, names: readonly string[]): string[] {
  const found: string[] = [];
  for (const name of ahead(elements, names.length > 1 ? [...new Set(names)] : names))
    if (elements.has(name)) found.push(name);
  return found;
}

/** The bytes of so many elements of average size; 0 in a small collection. */
export function bytesIn({ large }: Elements, count: number): number {
  return large === undefined ? 0 : (count * large.bytes) / large.size;
}

/** So many elements may be in memory without being counted. */
export function portionOf(elements: Elements): number {
  return Math.max(1, Math.min(AT_ONCE, Math.floor(BYTES_AT_ONCE / bytesIn(elements, 1))));
}

/** Refuses at once if copies of so many elements would not fit. */
export function expectCopies(elements: Elements, count: number): void {
  if (count >= Math.min(MANY, elements.size))
    elements.meter?.expect(bytesIn(elements, count) + count * ELEMENT_OVERHEAD);
}

/** Counts one element that the command keeps, with the length of its texts. */
export function countCopy({ meter }: Elements, textBytes: number): void {
  meter?.take(textBytes + ELEMENT_OVERHEAD);
}

/** The elements from one index up to another. Only a few of them are in memory at a time. */
export function walk(
  elements: Elements,
  start = 0,
  end = elements.size,
  isBackwards = false,
): Iterable<Pair> {
  const { large } = elements;
  if (large === undefined && start === 0 && end === elements.size && !isBackwards) return elements;
  if (large === undefined) return turned(elements.slice(start, end), isBackwards);
  return inPortions(elements, start, end, isBackwards, (from, to) =>
    large.tree.slice(from, to).map((element): Pair => [element.name, textOf(element)!]),
  );
}

/** The same in any order of the elements, of which `slice` gives a part. */
export function inPortions<T>(
  elements: Elements,
  start: number,
  end: number,
  isBackwards: boolean,
  slice: (from: number, to: number) => readonly T[],
): Iterable<T> {
  const [first, behind] = [Math.max(0, start), Math.min(end, elements.size)];
  const most = portionOf(elements);
  if (behind - first <= most) return turned(slice(first, behind), isBackwards);
  return portions(first, behind, most, isBackwards, slice);
}

/** They grow, since many walks end early. */
function* portions<T>(
  start: number,
  end: number,
  most: number,
  isBackwards: boolean,
  slice: (from: number, to: number) => readonly T[],
): Iterable<T> {
  for (let done = 0; done < end - start; ) {
    const next = Math.min(end - start, done + Math.min(most, Math.max(32, done)));
    yield* isBackwards ? slice(end - next, end - done).toReversed() : slice(start + done, start + next);
    done = next;
  }
}

function turned<T>(items: readonly T[], isBackwards: boolean): readonly T[] {
  return isBackwards ? items.toReversed() : items;
}

/** `count` elements of a walk as a list, which the meter counts. */
export function copies<T extends readonly [string, unknown]>(
  elements: Elements,
  count: number,
  items: Iterable<T>,
): readonly T[] {
  if (Array.isArray(items) && count <= FEW) return items;
  expectCopies(elements, count);
  const found: T[] = [];
  for (const item of items) {
    countCopy(elements, item[0].length + (typeof item[1] === 'string' ? item[1].length : 0));
    found.push(item);
  }
  return found;
}

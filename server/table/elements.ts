import type { LargeElements } from '../../storage/values/index.js';

/** The elements of a collection, in the order in which they came. */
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
}

/** So many names are looked up one by one. */
const FEW = 4;
/** The pages of so many elements are read together, and used before the cache lets go of them. */
const AT_ONCE = 512;

/** The same names, for a loop that looks each one up: their pages are read ahead, many at a time. */
export function ahead({ large }: Elements, names: readonly string[]): Iterable<string> {
  return names.length <= FEW || large === undefined ? names : fetched(large, names);
}

function* fetched(large: LargeElements, names: readonly string[]): Iterable<string> {
  for (let at = 0; at < names.length; at += AT_ONCE) {
    const some = names.slice(at, at + AT_ONCE);
    large.fetch(some);
    yield* some;
  }
}

/** Those of these names that are there, each once. */
export function among(elements: Elements, names: readonly string[]): string[] {
  const found: string[] = [];
  for (const name of ahead(elements, names.length > 1 ? [...new Set(names)] : names))
    if (elements.has(name)) found.push(name);
  return found;
}

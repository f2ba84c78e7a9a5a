import { Errors, Refusal } from '../../connections/resp/index.js';
import { copies, type Elements, walk } from '../../execution/table/index.js';
import { parseInt64 } from '../../formats/index.js';

/** Redis's bounds of a count: C's LONG_MAX, of either sign. */
const MAX_COUNT = 2n ** 63n - 1n;
/** More repeated elements than this are refused: the node serves nobody else while it chooses them. */
const MAX_REPEATED = 1 << 20;
const MAX_REPEATED_BYTES = 512 << 20;
const TOO_MANY = `ERR value is out of range, a negative count may ask for at most ${MAX_REPEATED} elements and 512 MB`;

/** How many are asked for, negative: repeated ones too; or an error line. */
export function parseRandomCount(text: string): number | string {
  const count = parseInt64(text);
  if (count === undefined) return Errors.notInteger;
  return count < -MAX_COUNT ? Errors.outside(-MAX_COUNT, MAX_COUNT) : Number(count);
}

/**
 * As Redis chooses: `count` different ones, all of them in their order; or with a negative count so many,
 * each by itself.
 */
export function chosen(
  elements: Elements,
  count: number,
): readonly (readonly [name: string, value: string])[] {
  const { size } = elements;
  if (size === 0 || count === 0) return [];
  if (count >= size) return elements.slice(0, size);
  // Of a small collection each look at one takes as long as a look at all.
  const all = elements.large === undefined ? elements.slice(0, size) : undefined;
  const at = (index: number) => (all === undefined ? [...walk(elements, index, index + 1)][0] : all[index]);
  if (count < 0 && all !== undefined) return repeated(-count, () => at(Math.floor(Math.random() * size)));
  if (-count > MAX_REPEATED) throw new Refusal(TOO_MANY);
  function* picks(): Iterable<readonly [string, string]> {
    for (const index of randomIndexes(size, count)) yield at(index);
  }
  return copies(elements, Math.abs(count), picks());
}

function* randomIndexes(size: number, count: number): Iterable<number> {
  for (let i = 0; i < -count; i++) yield Math.floor(Math.random() * size);
  // Of a shuffled row (Fisher, Yates) what stands elsewhere than at the beginning.
  const moved = new Map<number, number>();
  for (let i = 0; i < count; i++) {
    const at = i + Math.floor(Math.random() * (size - i));
    const found = moved.get(at) ?? at;
    moved.set(at, moved.get(i) ?? i);
    yield found;
  }
}

function repeated<Element extends readonly [string, string]>(count: number, one: () => Element): Element[] {
  if (count > MAX_REPEATED) throw new Refusal(TOO_MANY);
  const found = Array.from({ length: count }, one);
  const bytes = found.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
  if (bytes > MAX_REPEATED_BYTES) throw new Refusal(TOO_MANY);
  return found;
}

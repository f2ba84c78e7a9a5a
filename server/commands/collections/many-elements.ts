import type { ReplyWriter } from '../../connections/resp/index.js';
import { type Call, type Elements, portionOf } from '../../execution/table/index.js';

/** A slice of a reply ends after so many bytes: a few milliseconds' work. */
const SLICE_BYTES = 32 * 1024;
/** Fewer elements are removed one by one, whatever stays. */
const MANY_GONE = 1024;

/**
 * Ends the reply with `count` items that come of these elements. `write` may run later: see
 * `Call.replyInSlices`.
 */
export function replyEach<T>(
  call: Call,
  elements: Elements,
  count: number,
  items: Iterable<T>,
  write: (item: T) => void,
): void {
  if (elements.large !== undefined && count > portionOf(elements))
    call.replyInSlices(elements, count, slices(call.reply, items, write));
  else for (const item of items) write(item);
}

function* slices<T>(reply: ReplyWriter, items: Iterable<T>, write: (item: T) => void): Iterator<void> {
  let start = reply.length;
  for (const item of items) {
    write(item);
    if (reply.length - start < SLICE_BYTES) continue;
    yield;
    start = reply.length;
  }
}

/** Whether it is cheaper to name the elements that stay than so many that go. */
export function keepsFew({ large, size }: Elements, gone: number): boolean {
  return large !== undefined && gone >= MANY_GONE && size - gone < gone;
}

export function namesOf(elements: readonly (readonly [name: string, value: unknown])[]): string[] {
  return elements.map(([name]) => name);
}

/**
 * The first `count` of the items in an order, without keeping many more than that. `keep` is told of each
 * that takes new room.
 */
export function leading<T>(
  items: Iterable<T>,
  count: number,
  compare: (a: T, b: T) => number,
  keep: (item: T) => void,
): T[] {
  const found: T[] = [];
  let most = 0;
  for (const item of items) {
    if (found.push(item) > most) {
      most++;
      keep(item);
    }
    if (found.length >= 2 * count + MANY_GONE) found.sort(compare).length = count;
  }
  return found.sort(compare).slice(0, count);
}

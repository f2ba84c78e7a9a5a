import { Errors } from '../../connections/resp/index.js';
import { slicesOf, type Text } from '../../execution/table/index.js';
import { parseInteger } from '../../formats/index.js';

/** Bits from `first` to `last`, both included; empty when `last` is smaller. */
export interface BitRange {
  readonly first: number;
  readonly last: number;
}

/** Two indexes, negative ones counted from the end, as the bits they mean in a value of `length` bytes. */
export function bitRange(start: number, end: number, length: number, unit: 'byte' | 'bit'): BitRange {
  const total = unit === 'bit' ? length * 8 : length;
  const first = Math.max(start < 0 ? start + total : start, 0);
  const last = Math.min(Math.max(end < 0 ? end + total : end, 0), total - 1);
  return unit === 'bit' ? { first, last } : { first: first * 8, last: last * 8 + 7 };
}

/** BYTE or BIT; undefined when it is neither. */
export function parseUnit(text: string): 'byte' | 'bit' | undefined {
  const unit = text.toLowerCase();
  return unit === 'byte' || unit === 'bit' ? unit : undefined;
}

/** An index argument, or Redis's error line. */
export function parseIndex(text: string): number | string {
  return parseInteger(text) ?? Errors.notInteger;
}

/**
 * The bytes of a range in slices, each with the range's bits within it, and with the number of bits before
 * it.
 */
export function* partsOf(
  text: Text,
  { first, last }: BitRange,
): Generator<readonly [string, BitRange, number]> {
  if (last < first) return;
  for (const [slice, at] of slicesOf(text, Math.floor(first / 8), Math.floor(last / 8) + 1)) {
    const before = 8 * at;
    yield [
      slice,
      { first: Math.max(0, first - before), last: Math.min(8 * slice.length - 1, last - before) },
      before,
    ];
  }
}

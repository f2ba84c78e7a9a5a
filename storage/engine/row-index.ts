import { countWork } from '../values/index.js';
import type { LoggedRow } from './log-frame.js';

/** A row and its key as a string. */
export type NamedRow = readonly [name: string, row: LoggedRow];

export function byName(a: NamedRow, b: NamedRow): number {
  countWork();
  return a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0;
}

/**
 * Finds key ranges in a large set of rows. The rows are bucketed by first byte, and each bucket is sorted
 * when first needed.
 */
export class RowIndex {
  private readonly parts: { readonly rows: NamedRow[]; isSorted: boolean }[] = [];

  constructor(rows: Iterable<NamedRow>) {
    for (const row of rows) {
      const byte = firstByte(row[0]);
      this.parts[byte] ??= { rows: [], isSorted: false };
      this.parts[byte].rows.push(row);
    }
  }

  /** Appends to `found` the rows with keys from `first` (inclusive) to `end` (exclusive). */
  collect(first: string, end: string, found: NamedRow[]): void {
    for (let byte = firstByte(first); byte <= firstByte(end); byte++) {
      const part = this.parts[byte];
      if (part === undefined) continue;
      const { rows } = part;
      if (!part.isSorted) rows.sort(byName);
      part.isSorted = true;
      const last = placeOf(rows, end);
      for (let i = placeOf(rows, first); i < last; i++) found.push(rows[i]);
    }
  }
}

function firstByte(name: string): number {
  return name.charCodeAt(0) || 0;
}

/** Returns the index of the first of the sorted rows whose key is not less than `name`. */
export function placeOf(rows: readonly NamedRow[], name: string): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (rows[middle][0] < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

import { PIECES } from '../../../storage/records/index.js';
import type { Difference } from '../../../storage/values/index.js';
import { bytesOnWire } from './ranges.js';

export type DifferenceIterator = Iterator<Difference | undefined, void>;

/**
 * Takes the next differences from the iterator, until they reach `PIECES.bytes` or a bounded number of pages
 * has been opened.
 */
export function nextPiece(iterator: DifferenceIterator | undefined): {
  differences: Difference[];
  isLast: boolean;
} {
  const differences: Difference[] = [];
  for (let room = PIECES.bytes, pages = 2 * PIECES.ranges; room > 0 && pages > 0;) {
    const next = iterator?.next();
    if (next === undefined || next.done === true) return { differences, isLast: true };
    if (next.value === undefined) pages--;
    else {
      differences.push(next.value);
      room -= bytesOnWire(next.value);
    }
  }
  return { differences, isLast: false };
}

import { SMALL_STEP_KEYS } from '../../settings/config/index.js';
import { PART_WEIGHT, type Write, weightOf } from '../import/index.js';

/**
 * Most keys that one transaction writes to a cluster. One more key is needed for the bookmark that stores the
 * position.
 */
export const MOST_KEYS = SMALL_STEP_KEYS - 1;

interface Size {
  readonly keys: number;
  readonly weight: number;
}

/** Returns the size of the writes, added to the given size. */
export function sizeOf(writes: readonly Write[], { keys, weight }: Size = { keys: 0, weight: 0 }): Size {
  for (const write of writes) {
    keys += write.keys;
    weight += weightOf(write.argv);
  }
  return { keys, weight };
}

export const isSmall = ({ keys, weight }: Size): boolean => keys <= MOST_KEYS && weight <= PART_WEIGHT;

/** Groups the items, in order, into small batches. An item that is not small has a batch to itself. */
export function batchesOf<T>(items: readonly T[], writesOf: (item: T) => readonly Write[]): T[][] {
  const batches: T[][] = [];
  let size: Size | undefined;
  for (const item of items) {
    size &&= sizeOf(writesOf(item), size);
    if (size === undefined || !isSmall(size)) {
      batches.push([]);
      size = sizeOf(writesOf(item));
    }
    batches.at(-1)!.push(item);
  }
  return batches;
}

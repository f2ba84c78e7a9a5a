import type { NewDot } from '../../../cluster/versions/index.js';
import type { CollectionType, KeyRecord, Ranked } from '../../../storage/values/index.js';
import type { NewElement, Staged } from '../table/index.js';

/** Ends a run without a trace: the command's new collection is written to the disk first (`pieces/long-store.ts`). */
export const STAGE_FIRST = Symbol('stage first');

/** A collection that a command is about to write. */
export interface StagingOrder {
  readonly key: { readonly db: number; readonly slot: number; readonly key: string };
  readonly type: CollectionType;
  /** See `Call.staged`. */
  readonly elements: Iterable<NewElement | undefined>;
  /** Of a sorted set: the same members by score. */
  readonly scores: Iterable<Ranked> | undefined;
  /** Of all the command's keys. */
  readonly records: readonly (KeyRecord | null)[];
  /** For the key's next version. Only during the run. */
  nextDot(): NewDot;
}

export interface Staging {
  /** undefined: the command has to make the collection in memory. Throws `STAGE_FIRST`. */
  take(order: StagingOrder): Staged | undefined;
}

/** For a command that has yet to hold its keys. */
export const NOT_BEGUN: Staging = {
  take() {
    throw STAGE_FIRST;
  },
};

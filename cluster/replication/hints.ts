import type { RecordEntry } from '../../storage/records/index.js';

/** What a member says of a record that was handed over to it. The numbers are on the wire: frozen. */
export const HintAnswer = {
  No: 0,
  /** It is in its log. */
  Yes: 1,
  /** Its own copy is damaged, and has to be made good before anything is put there: later. */
  Damaged: 2,
} as const;
export type HintAnswer = (typeof HintAnswer)[keyof typeof HintAnswer];

/** Where what a replica missed is written down: `storage/indexes/hint-store.ts`, by members' indexes. */
export interface Hints {
  /**
   * The member `replica` lacks the entry's newest record: says so on disk, with the group commit that gathers now. False: too many
   * hints are kept already, or it has been away too long.
   */
  keep(replica: number, entry: RecordEntry): boolean;
  /** The same for a record that is about to be written here, which is no replica of it: it was admitted, and is not left behind unnoted. */
  insist(replica: number, entry: RecordEntry): void;
  /** Whether anybody is known to lack it; if so, the disk knows it too, at the latest by the group commit that gathers now. */
  secure(entry: RecordEntry): boolean;
  /** No more hints can be kept. */
  readonly full: boolean;
}

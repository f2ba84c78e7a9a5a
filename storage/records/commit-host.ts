import type { Done } from '../engine/index.js';
import type { KeyRecord } from '../values/index.js';
import type { RecordEntry } from './record-cache.js';

export type SyncMode = 'always' | 'everysec' | 'no';

export interface GroupCommitOptions {
  readonly syncMode: () => SyncMode;
  /** Bytes of records that are handed over in one turn; the rest of their group follows in the next ones. */
  readonly turnBytes: () => number;
  /** Since when what can be collected as of now could be, Unix ms: its place in the tombstone index. See `tombstone-collector.ts`. */
  readonly tombstoneSince: () => number;
  /** Whether the entry's tombstone is of no use once the value is off the disk. Then neither it nor a row of the index is written. */
  readonly forgetsAtOnce?: (entry: RecordEntry) => boolean;
  /** Records durably that the data folder has pages, before the first are written. */
  readonly markPaged?: ((done: Done) => void) | undefined;
  /** The earliest time (Unix ms) of the rows that a group has put in the expiry index. They can be read by now. */
  readonly expires: (expireAt: number) => void;
}

/**
 * Sees each record of a group commit with its encoded bytes, valid only during the call. None are given for a record that came encoded
 * and that nobody else is to be sent (`entry.replicate` is null), and for a large collection. `base`: that one's record as it was handed over before.
 */
export type CommitVisitor = (entry: RecordEntry, bytes: Buffer, base: KeyRecord | null) => void;

/** Sees the course of each group. */
export interface CommitHost {
  /** `flush` has to be called at the end of this turn. */
  plan(): void;
  onCommitBegin(seq: number): void;
  /** See `CommitVisitor`. */
  onCommitRecord(entry: RecordEntry, bytes: Buffer, base: KeyRecord | null): void;
  onCommitSent(seq: number): void;
  /** See `forgetsAtOnce`; before `committed`. */
  vanished(entry: RecordEntry): void;
  /** In the log, or failed; `committedSeq` is `seq` already, and nothing is being written. */
  committed(seq: number, entries: readonly RecordEntry[], error: Error | null): void;
}

import type { Done } from '../engine/index.js';
import type { BodyFormat } from './bodies.js';
import type { RecordEntry } from './record-cache.js';
import type { StoreListener } from './store-listener.js';

export type SyncMode = 'always' | 'everysec' | 'no';

export interface GroupCommitOptions {
  readonly syncMode: () => SyncMode;
  /** Bytes of records that are handed over in one turn; the rest of their group follows in the next ones. */
  readonly turnBytes: () => number;
  /** Since when what can be collected as of now could be, Unix ms: its place in the tombstone index. See `tombstone-collector.ts`. */
  readonly tombstoneSince: () => number;
  /** Whether the entry's tombstone is of no use once the value is off the disk. Then neither it nor a row of the index is written. */
  readonly forgetsAtOnce?: (entry: RecordEntry) => boolean;
  /** Records durably that the data folder has such rows, before the first are written. */
  readonly markPaged?: ((format: BodyFormat, done: Done) => void) | undefined;
  /** The earliest time (Unix ms) of the rows that a group has put in the expiry index. They can be read by now. */
  readonly expires: (expireAt: number) => void;
}

/** Sees the course of each group. */
export interface CommitHost {
  /** `flush` has to be called at the end of this turn. */
  plan(): void;
  readonly listener: StoreListener;
  /** See `forgetsAtOnce`; before `committed`. */
  vanished(entry: RecordEntry): void;
  /** In the log, or failed; `committedSeq` is `seq` already, and nothing is being written. */
  committed(seq: number, entries: readonly RecordEntry[], error: Error | null): void;
}

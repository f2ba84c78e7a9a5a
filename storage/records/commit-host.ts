import type { Done } from '../engine/index.js';
import type { BodyFormat } from './bodies.js';
import type { RecordEntry } from './record-cache.js';
import type { StoreListener } from './store-listener.js';

export type SyncMode = 'always' | 'everysec' | 'no';

export interface GroupCommitOptions {
  readonly syncMode: () => SyncMode;
  /**
   * How many bytes of records are added to a batch per event-loop turn. The rest of the commit follows in
   * later turns.
   */
  readonly turnBytes: () => number;
  /**
   * The time (Unix ms) under which a record that becomes collectable is filed in the tombstone index. See
   * `tombstone-collector.ts`.
   */
  readonly tombstoneSince: () => number;
  /**
   * Whether the entry's tombstone is unnecessary once the value is deleted from disk. If so, neither the
   * tombstone nor its index row is written.
   */
  readonly forgetsAtOnce?: (entry: RecordEntry) => boolean;
  /**
   * Durably records the data folder's new format. It is called before the first body rows in that format are
   * written.
   */
  readonly markPaged?: ((format: BodyFormat, done: Done) => void) | undefined;
  /**
   * Called with the earliest time (Unix ms) that a commit has added to the expiry index, once those rows are
   * readable.
   */
  readonly expires: (expireAt: number) => void;
}

/** The callbacks through which `GroupCommit` reports the progress of each commit. */
export interface CommitHost {
  /** Asks for `flush` to be called at the end of this event-loop turn. */
  plan(): void;
  readonly listener: StoreListener;
  /**
   * The entry was deleted from disk without leaving a tombstone (see `forgetsAtOnce`). Called before
   * `committed`.
   */
  vanished(entry: RecordEntry): void;
  /**
   * Commit `seq` is in the log, or has failed. `committedSeq` already equals `seq`, and no batch is being
   * written.
   */
  committed(seq: number, entries: readonly RecordEntry[], error: Error | null): void;
}

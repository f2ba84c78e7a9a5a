import type { KeyRecord } from '../values/index.js';
import type { DataKey } from './key-layout.js';
import type { PendingProposalWaitLevel, ProposalsSettledCallback, RecordCacheEntry } from './record-cache.js';

/** The callbacks through which the record store notifies and queries the layers above it. */
export interface StoreListener {
  /**
   * Called when a group commit begins. `commitRecord` follows for each record that it stores, then
   * `commitSent`, then `commitEnds`.
   */
  commitBegins(seq: number): void;
  /**
   * Called for each record that a commit stores, but not for a row that it deletes. `bytes` is the encoded
   * record, valid only during the call. It is empty for a large value, and may be empty unless the entry
   * `needsBytes`. For a large value, `base` is the key's previous record if that was large too and is known.
   * Otherwise it is null.
   */
  commitRecord(entry: RecordCacheEntry, bytes: Buffer, base: KeyRecord | null): void;
  /** Called when all records of the commit have been added to its batch. */
  commitSent(seq: number): void;
  /** Called when the commit is in the log, or has failed. */
  commitEnds(seq: number, error: Error | null): void;
  /**
   * Called each time the disk refuses a commit that will be written again
   * (`LocalTransactionCommitGuard.insist`).
   */
  commitRefused(seq: number, error: Error): void;
  /** Called when a batch of express rows begins. No commit begins before it has ended. */
  expressBegins(): void;
  /** Called when a pinned entry's record could not be written, just before the store drops it. */
  unwritten(entry: RecordCacheEntry): void;
  /**
   * Called when a record is put, or is reloaded after a failed write. `before` is UNKNOWN if the old record
   * was damaged. This member is null if no listener is registered.
   */
  changed: ((entry: RecordCacheEntry, before: KeyRecord | null, after: KeyRecord | null) => void) | null;
  /**
   * Called when a read or scan finds a damaged row. `bytes` is valid only during the call, and is null if the
   * engine cannot read the row.
   */
  corrupt(row: DataKey, bytes: Buffer | null): void;
  /** Repairs a pinned entry's damaged record if possible. May call `done` synchronously. */
  mend(entry: RecordCacheEntry, done: () => void): void;
  /** Called when a put has replaced or deleted a damaged record. */
  healed(entry: RecordCacheEntry): void;
  /**
   * Called when an entry gets a new record while it is `unsettled`, that is, while its readers must wait
   * because a newer record may exist.
   */
  unsettledPut(entry: RecordCacheEntry): void;
  /** A flush has removed the database's cached records. Its mark is written after this call. */
  flushed(db: number): void;
  /**
   * Calls `run` once an `unsettled` entry, for which a newer record may exist, is safe to read or the wait
   * has timed out. The call may be synchronous.
   */
  whenRecordSettles(
    entry: RecordCacheEntry,
    run: ProposalsSettledCallback,
    certainty?: PendingProposalWaitLevel,
  ): void;
}

const ignore = (): void => {};

/** The default listener, which does nothing. A standalone store uses it. */
export const NO_OP_STORE_LISTENER: StoreListener = {
  commitBegins: ignore,
  commitRecord: ignore,
  commitSent: ignore,
  commitEnds: ignore,
  commitRefused: ignore,
  expressBegins: ignore,
  unwritten: ignore,
  changed: null,
  corrupt: ignore,
  mend: (_, done) => done(),
  healed: ignore,
  unsettledPut: ignore,
  flushed: ignore,
  whenRecordSettles: (_, run) => run(true),
};

/**
 * Follows every change of this node's records, to maintain summaries such as key counts without scanning the
 * disk.
 */
export interface RecordObserver {
  /** Called when a key's record changes from `before` to `after`. `hash` is the key's hash. */
  changed(
    db: number,
    slot: number,
    hash: number,
    before: KeyRecord | null,
    after: KeyRecord | null,
    key: string,
  ): void;
  /**
   * Called when a database is flushed. Surviving cached records are then reported again through `changed`.
   * `isAll` is true if the disk holds no other survivors.
   */
  cleared(db: number, isAll: boolean): void;
  /**
   * Called when the summaries may be wrong for this key, for example because its record was damaged or has
   * been repaired. The part that covers the key must be recomputed from disk.
   */
  doubted(db: number, slot: number, hash: number): void;
}

/** Sees each change of the records, in order, for a stream of changes. */
export interface ChangeStreamRecordListener {
  /** Called for each put. `before` is UNKNOWN if the old record was damaged. */
  changed(entry: RecordCacheEntry, before: KeyRecord | null, after: KeyRecord | null): void;
  /** Called once a flush has been applied to all these databases. */
  flushed(dbs: readonly number[]): void;
  /** Called when a value that is no record has changed, such as the libraries or the search indexes. */
  factChanged(): void;
}

import type { KeyRecord } from '../values/index.js';
import type { DataKey } from './key-layout.js';
import type { Certainty, RecordEntry, WhenCertain } from './record-cache.js';

/** Everything that the record store tells or asks the layers above it. */
export interface StoreListener {
  /** A group commit begins. Its records follow, then `commitSent`, then `commitEnds`. */
  commitBegins(seq: number): void;
  /**
   * `bytes`: the encoded record, valid only during the call. They are empty for a large collection, and may be empty unless the entry
   * `needsBytes`. `base`: a large collection's record in the commit before.
   */
  commitRecord(entry: RecordEntry, bytes: Buffer, base: KeyRecord | null): void;
  /** All records of the group are in its batch. */
  commitSent(seq: number): void;
  /** The group is in the log, or has failed. */
  commitEnds(seq: number, error: Error | null): void;
  /** A pinned entry's record could not be written and is about to be forgotten. */
  unwritten(entry: RecordEntry): void;
  /** A record has changed, other than by a flush. `before` is UNKNOWN if it was damaged. Null while nobody listens. */
  changed: ((entry: RecordEntry, before: KeyRecord | null, after: KeyRecord | null) => void) | null;
  /** A read or a walk has met a damaged row. `bytes` are valid only during the call; null: the engine cannot read them. */
  corrupt(row: DataKey, bytes: Buffer | null): void;
  /** Replaces a pinned entry's damaged record if that is possible. May call `done` before it returns. */
  mend(entry: RecordEntry, done: () => void): void;
  /** A record has replaced a damaged one. */
  healed(entry: RecordEntry): void;
  /** An `unsettled` entry has got a new record. */
  unsettledPut(entry: RecordEntry): void;
  /** Calls `run` once an `unsettled` entry may be read, perhaps before it returns. */
  whenRecordSettles(entry: RecordEntry, run: WhenCertain, certainty?: Certainty): void;
}

const ignore = (): void => {};

/** The listener of a store that is used by itself. */
export const NO_LISTENER: StoreListener = {
  commitBegins: ignore,
  commitRecord: ignore,
  commitSent: ignore,
  commitEnds: ignore,
  unwritten: ignore,
  changed: null,
  corrupt: ignore,
  mend: (_, done) => done(),
  healed: ignore,
  unsettledPut: ignore,
  whenRecordSettles: (_, run) => run(true),
};

/** Follows every change of the records of this node, so that something about all of them is known without reading them. */
export interface RecordObserver {
  /** `hash` is the key's. What was `before` counts no more. */
  changed(
    db: number,
    slot: number,
    hash: number,
    before: KeyRecord | null,
    after: KeyRecord | null,
    key: string,
  ): void;
  /** A database was flushed. What is left of it is told anew as far as it is in the cache; `isAll`: there is no more on the disk. */
  cleared(db: number, isAll: boolean): void;
  /** A record turned out to be damaged: what was told of it before will never be taken back. */
  doubted(db: number, slot: number, hash: number): void;
}

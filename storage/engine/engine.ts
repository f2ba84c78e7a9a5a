/**
 * The narrow interface to a sorted key-value engine with a log. Everything above it (`record-store.ts` and up) runs unchanged
 * on RocksDB, on memory and on the simulator's disk; `engine-conformance.test.ts` is the suite every engine must pass.
 *
 * Keys order by unsigned bytes. Callbacks fire at most once and never before the call that took them has returned.
 */
export type Done = (error: Error | null) => void;

/** Whether the engine could not read because what it has stored is damaged: reading it again will not help. */
export function isCorruption(error: Error): boolean {
  return error.message.startsWith('Corruption');
}

/** Whether a walk that ended so will end there again: what is stored is damaged, or the disk does not give it. */
export function isUnreadable(error: Error): boolean {
  return isCorruption(error) || error.message.startsWith('IO error');
}

/** Whether the engine was closed, perhaps to be opened anew at once: nothing is wrong with what it has. */
export function isClosed(error: Error): boolean {
  return error.message.endsWith('is closed');
}

/** The first byte of keys whose rows are deleted a few batches later. A log keeps them from its database if it can. */
export const SHORT_LIVED = 0x75;

/** One atomic group of writes. It is spent after `write`. */
export interface WriteBatch {
  /** Bytes are copied before `put` returns: the caller may reuse both buffers. */
  put(key: Buffer, value: Buffer): void;
  del(key: Buffer): void;
  /** Number of puts and dels so far. */
  readonly length: number;
  /**
   * Appends the batch to the log, all or nothing. When `done(null)` fires the batch survives the death of the process;
   * with `sync` it survives a loss of power too, and so does every batch written before it.
   */
  write(sync: boolean, done: Done): void;
}

export interface Range {
  /** First key, inclusive. */
  readonly from: Buffer;
  /** End of the range, exclusive. */
  readonly to: Buffer;
  readonly reverse?: boolean;
  /** Do not fetch values: entries carry an empty value. */
  readonly keysOnly?: boolean;
  /** About how many bytes to fetch in one trip; left out: what suits a long walk. */
  readonly aheadBytes?: number;
  /** The walk goes forward, and may `seek`. The engine must hold a row behind the range, as one with a log always does. */
  readonly seeks?: boolean;
}

export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
}

export function sizeOf({ key, value }: Entry): number {
  return key.length + value.length;
}

/** `next` gives no more entries once they are so long together: however long values are, a step of a walk fits into memory. */
export const STEP_BYTES = 1 << 20;

/** `finished`: there is nothing behind these entries. */
export type Stepped = (error: Error | null, entries: Entry[], finished: boolean) => void;

/**
 * Walks a snapshot taken when it was made. Must be closed. One `next` at a time. It ends with an error at a damaged block, and
 * when the engine is closed before it: see `isClosed`. The entries of a step share their memory: copy the few that are kept for long.
 */
export interface EngineIterator {
  /** Further entries: one at least unless it has finished, `max` at most, and none beyond `STEP_BYTES`. */
  next(max: number, done: Stepped): void;
  /** Goes on at this key of the range, which may lie behind, in the same snapshot. Not during a `next`. See `Range.seeks`. */
  seek(key: Buffer): void;
  close(done: () => void): void;
}

export interface EngineStats {
  /** Bytes on disk (0 for memory engines that do not count). */
  readonly diskBytes: number;
  /** The engine's own figures, for INFO. */
  readonly details: Readonly<Record<string, string | number>>;
}

export interface StorageEngine {
  /** Rejects with a message that names the folder and the cause. */
  open(): Promise<void>;
  /** Waits for what is under way, syncs the log, releases the folder. */
  close(): Promise<void>;
  batch(): WriteBatch;
  /**
   * `values[i]` belongs to `keys[i]`; undefined where there is none. Sees every batch whose `write` is done. One key whose value is
   * damaged is an error for all: see `isCorruption`. The values may share their memory.
   */
  getMany(keys: readonly Buffer[], done: (error: Error | null, values: (Buffer | undefined)[]) => void): void;
  /** `getMany` that blocks the thread until it has the values, and throws its error. */
  getManyNow(keys: readonly Buffer[]): (Buffer | undefined)[];
  iterate(range: Range): EngineIterator;
  stats(): EngineStats;
}

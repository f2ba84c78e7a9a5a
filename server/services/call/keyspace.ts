import type { ScanFilter } from '../../../cluster/keyspace/index.js';

/** The keys of the whole cluster, for KEYS, SCAN, DBSIZE, RANDOMKEY and FLUSHALL. */
export interface Keyspace {
  /** Explains why no other node can join this one, and what to do about it. It is null if nodes can join. */
  readonly joinObjection: string | null;
  /**
   * Finds about `count` live keys from `cursor` on, optionally narrowed by a `filter`. Cursors are
   * non-negative safe integers: 0 begins a scan, and a `next` of 0 ends it. A scan returns every key that
   * existed throughout, and none twice. `error` is a Redis error line without the `-`.
   */
  scan(
    db: number,
    cursor: number,
    count: number,
    done: (error: string | null, next: number, keys: readonly string[]) => void,
    filter?: ScanFilter,
  ): void;
  /** Counts the live keys. `slots` narrows this and `randomKey` as it does a scan. */
  size(db: number, done: (error: string | null, keys: number) => void, slots?: Uint8Array): void;
  /** Counts the live keys of one slot. */
  slotSize(db: number, slot: number, done: (error: string | null, keys: number) => void): void;
  /** Lists up to `count` live keys of one slot. */
  slotKeys(
    db: number,
    slot: number,
    count: number,
    done: (error: string | null, keys: readonly string[]) => void,
  ): void;
  /** Picks a random key, or undefined if the database is empty. */
  randomKey(
    db: number,
    done: (error: string | null, key: string | undefined) => void,
    slots?: Uint8Array,
  ): void;
  /**
   * Flushes one database, or all if `db` is undefined. Keys written earlier disappear on every node,
   * including nodes that are down at the time.
   */
  flush(db: number | undefined, done: (error: string | null) => void): void;
  /** Swaps two databases. This fails in a cluster of several nodes. */
  swap(a: number, b: number, done: (error: string | null) => void): void;
}

export type Walks = Pick<Keyspace, 'scan' | 'size' | 'slotSize' | 'slotKeys' | 'randomKey'>;

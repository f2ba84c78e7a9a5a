import type { KeyRecord } from '../values/index.js';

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

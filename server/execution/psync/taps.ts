import type {
  ChangeStreamRecordListener,
  RecordCacheEntry,
  RecordStore,
} from '../../../storage/records/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';

export interface PsyncShardChangeTap extends Pick<ChangeStreamRecordListener, 'changed' | 'factChanged'> {
  /** `spared` has the records that outlast the flush. It is undefined if some may not be cached. */
  flushed(dbs: readonly number[], spared: readonly RecordCacheEntry[] | undefined): void;
}

/** Shares the store's one tap among the recorders of a node's shards. */
export class RecordChangeFanout implements ChangeStreamRecordListener {
  private readonly all = new Set<PsyncShardChangeTap>();

  private constructor(private readonly store: RecordStore) {}

  /** Returns a function that removes the tap. Without any, the store skips the work that only taps need. */
  static add(store: RecordStore, tap: PsyncShardChangeTap): () => void {
    const taps = store.tap instanceof RecordChangeFanout ? store.tap : new RecordChangeFanout(store);
    store.tap = taps;
    taps.all.add(tap);
    return () => {
      if (taps.all.delete(tap) && taps.all.size === 0) store.tap = null;
    };
  }

  changed(entry: RecordCacheEntry, before: KeyRecord | null, after: KeyRecord | null): void {
    for (const tap of this.all) tap.changed(entry, before, after);
  }

  factChanged(): void {
    for (const tap of this.all) tap.factChanged();
  }

  flushed(dbs: readonly number[]): void {
    const cached = dbs.map((db) => this.store.allOf(db, Infinity));
    const spared = cached.includes(undefined)
      ? undefined
      : cached.flatMap((entries) => [...entries!].filter(({ record }) => record != null));
    for (const tap of this.all) tap.flushed(dbs, spared);
  }
}

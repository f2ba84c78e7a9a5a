import type { KeyRecord } from '../values/index.js';
import type { GroupCommitOptions } from './commit-host.js';
import type { RecordEntry } from './record-cache.js';

export interface RecordStoreOptions extends GroupCommitOptions {
  /** Bound of the record cache, in bytes. Entries in use may go over it for as long as they are. */
  readonly cacheBytes: () => number;
  /** Bound of the short records that have left it, and are kept as bytes: see `RowCache`. */
  readonly rowCacheBytes: () => number;
  /** A number below 2^48 that is not given twice: see `Bodies`. */
  readonly newBody: () => number;
  /** Something gathered: `flush` has to be called at the end of this turn. */
  readonly plan: () => void;
  /** Records with these facts are filtered when they are read: see `flush-marks.ts`. */
  readonly admit: (db: number, record: KeyRecord) => KeyRecord | null;
  /** Versions of the database up to this reading of the hybrid clock were flushed. */
  readonly flushedUpTo: (db: number) => number;
  /** Whether every peer can read long strings in chunks. */
  readonly mayChunk?: () => boolean;
  /** A subclass in which the store's user keeps its own state of each key. */
  readonly Entry?: typeof RecordEntry | undefined;
}

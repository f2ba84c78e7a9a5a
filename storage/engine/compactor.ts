/**
 * A compaction starts only if RocksDB's table files are larger than this many times the live data, plus
 * `SLACK_BYTES`.
 */
const MOST_TIMES = 1.6;
const SLACK_BYTES = 32 << 20;
/**
 * With more live data than this, no full compaction is forced. RocksDB's own compactions then keep dead rows
 * to a small share, and a full one would delay them.
 */
const LARGEST_BYTES = 1 << 30;
/**
 * A compaction starts only if the records removed since the last one exceed this share of the live keys,
 * which bounds the cost per delete.
 */
const REMOVED_SHARE = 0.5;

export interface CompactorWorld {
  readonly tableBytes: () => number;
  /** Compacts all tables of the database. */
  readonly compact: () => Promise<void>;
  /** Returns the number and total size of the live keys, or undefined until they have been counted. */
  readonly live: () => { readonly keys: number; readonly bytes: number } | undefined;
  /** Returns how many records have been deleted from the disk since the node started. */
  readonly removed: () => number;
}

/**
 * Reclaims the space of deleted rows in a small database. RocksDB compacts its first two levels only at 128
 * and 256 MB, and its binding has no option for that. Until then a cache would use several times its size
 * limit on disk, and scans would have to skip the dead rows.
 */
export class Compactor {
  private isBusy = false;
  private removedBefore = 0;

  constructor(private readonly world: CompactorWorld) {}

  /** Starts a compaction if dead rows take too much space. Must be called about once a second. */
  tick(): void {
    const { tableBytes, compact, live, removed } = this.world;
    const now = live();
    if (this.isBusy || now === undefined || removed() - this.removedBefore <= REMOVED_SHARE * now.keys)
      return;
    if (now.bytes > LARGEST_BYTES || tableBytes() <= MOST_TIMES * now.bytes + SLACK_BYTES) return;
    this.isBusy = true;
    this.removedBefore = removed();
    void compact().finally(() => {
      this.isBusy = false;
    });
  }
}

/** Tables may take so many times what the live data needs, and so many bytes more. */
const MOST_TIMES = 1.6;
const SLACK_BYTES = 32 << 20;
/** With more live data RocksDB's own merges keep dead rows to a small share, and merging everything would hold them up. */
const LARGEST_BYTES = 1 << 30;
/** At least this share of the keys must have been removed since the last merge, which bounds its cost for each delete. */
const REMOVED_SHARE = 0.5;

export interface CompactorWorld {
  readonly tableBytes: () => number;
  /** Merges all tables. */
  readonly compact: () => Promise<void>;
  /** undefined while they are not counted. */
  readonly live: () => { readonly keys: number; readonly bytes: number } | undefined;
  /** Records that were taken off the disk since the start. */
  readonly removed: () => number;
}

/**
 * Frees the room of deleted rows in a small database. RocksDB merges its first two levels only when they hold 128 and 256 MB, and its
 * binding lets nobody change that. Until then a cache would take several times its bound, and walks would step over the dead rows.
 */
export class Compactor {
  private isBusy = false;
  private removedBefore = 0;

  constructor(private readonly world: CompactorWorld) {}

  /** To be called about once a second. */
  look(): void {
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

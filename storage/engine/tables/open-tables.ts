import { readdirSync } from 'node:fs';

/** Index and filter of a table (64 MB) of small rows, measured. They stay in memory while the table is open. */
const OPEN_TABLE_BYTES = 1.6e6;
/** The binding's own choice, and the least that RocksDB's cache of tables holds to. */
const MOST_OPEN_TABLES = 1000;
const LEAST_OPEN_TABLES = 64;
const COUNT_EVERY_MS = 500;

/** So many tables stay open that their indexes and filters take an eighth of the memory at most. To open another for a read costs about a millisecond. */
export function openTablesFor(memoryBytes: number): number {
  const fit = Math.floor(memoryBytes / 8 / OPEN_TABLE_BYTES);
  return Math.min(MOST_OPEN_TABLES, Math.max(LEAST_OPEN_TABLES, fit));
}

/**
 * Keeps the open tables of a database within a bound. RocksDB splits its limit over 64 shards, so under a small one
 * two tables of a shard push each other out, however few tables there are. It is therefore told the bound only when
 * the database has more tables than that, which takes a new opening.
 */
export class OpenTables {
  private limit = 0;
  private countAfterMs = 0;
  /** It stays so when tables are merged, or a database near the bound would be opened again and again. */
  private wasOutgrown = false;

  constructor(
    private readonly folder: string,
    private readonly bound: number,
  ) {}

  /** RocksDB's `max_open_files` for an opening that follows. */
  chooseLimit(): number {
    this.limit = this.wasOutgrown || this.areTooMany() ? this.bound : Math.max(this.bound, MOST_OPEN_TABLES);
    return this.limit;
  }

  /** The database has grown past the bound, and RocksDB does not know of it. */
  isOutgrown(): boolean {
    if (this.limit <= this.bound) return false;
    if (!this.wasOutgrown && performance.now() >= this.countAfterMs) {
      this.countAfterMs = performance.now() + COUNT_EVERY_MS;
      this.wasOutgrown = this.areTooMany();
    }
    return this.wasOutgrown;
  }

  private areTooMany(): boolean {
    try {
      return readdirSync(this.folder).filter((name) => name.endsWith('.sst')).length > this.bound;
    } catch {
      return false; // The disk itself is gone.
    }
  }
}

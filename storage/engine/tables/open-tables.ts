import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { READER_BYTES, tableMemory } from './table-memory.js';

/** The share of a table that stays in memory if its rows are small, measured. It is assumed of tables that do not tell. */
const WORST_SHARE = 0.025;
/** RocksDB splits its limit over this many shards, so it cannot keep fewer tables open. */
const SHARDS = 64;
/** The part of `max_open_files` that RocksDB keeps for other files. */
const OTHER_FILES = 10;
/** The binding's own choice. */
const MOST_OPEN_FILES = 1000;
/** One table of small rows for each shard. */
const LEAST_BYTES = 100e6;
const COUNT_EVERY_MS = 500;

/** The memory that the indexes and filters of open tables may take. A read from a table that is not open loads both first. */
export function openTableBytesFor(memoryBytes: number): number {
  return Math.max(LEAST_BYTES, Math.floor(memoryBytes / 8));
}

/** RocksDB's `max_open_files` under which any choice of these tables fits into `mostBytes`. */
export function openFilesFor(tableBytes: readonly number[], mostBytes: number): number {
  let room = mostBytes;
  for (const [fitting, bytes] of tableBytes.toSorted((a, b) => b - a).entries()) {
    room -= bytes;
    if (room < 0)
      return Math.min(MOST_OPEN_FILES, OTHER_FILES + SHARDS * Math.max(1, Math.floor(fitting / SHARDS)));
  }
  return MOST_OPEN_FILES;
}

/**
 * Keeps the memory of a database's open tables within a bound. Under a small limit, two tables of one shard push each
 * other out however few tables there are. So RocksDB gets a limit only when the tables do not all fit, which takes a
 * new opening.
 */
export class OpenTables {
  /** The limit of the present opening; 0: there was none yet. */
  private limit = 0;
  /** It never rises when tables are merged, or a database near the bound would be opened again and again. */
  private wanted = MOST_OPEN_FILES;
  private countAfterMs = 0;
  /** By file name. A finished table never changes. */
  private known = new Map<string, number | undefined>();

  constructor(
    private readonly folder: string,
    private readonly mostBytes: number,
  ) {}

  /** RocksDB's `max_open_files` for an opening that follows. */
  chooseLimit(): number {
    this.count();
    this.limit = this.wanted;
    return this.limit;
  }

  /** Whether the tables need a lower limit than RocksDB has. */
  isOutgrown(): boolean {
    const mayFall = this.wanted === this.limit && this.limit > OTHER_FILES + SHARDS;
    if (mayFall && performance.now() >= this.countAfterMs) {
      this.countAfterMs = performance.now() + COUNT_EVERY_MS;
      this.count();
    }
    return this.wanted < this.limit;
  }

  private count(): void {
    const { folder, known } = this;
    try {
      const names = readdirSync(folder).filter((name) => name.endsWith('.sst'));
      this.known = new Map(names.map((name) => [name, known.get(name) ?? tableMemory(join(folder, name))]));
      const tableBytes = Array.from(this.known, ([name, bytes]) => bytes ?? atWorst(join(folder, name)));
      this.wanted = Math.min(this.wanted, openFilesFor(tableBytes, this.mostBytes));
    } catch {
      // The disk itself is gone.
    }
  }
}

function atWorst(path: string): number {
  return READER_BYTES + WORST_SHARE * (statSync(path, { throwIfNoEntry: false })?.size ?? 0);
}

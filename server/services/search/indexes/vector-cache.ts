import type { Clock } from '../../../../cluster/environment.js';
import type { DerivedSet, RowWatcher } from '../../../../storage/records/index.js';
import type { Row } from './reading.js';
import { parseSketches } from './sketch.js';

/** The memory of a cached key, beyond its bytes and sketches. */
const ENTRY_OVERHEAD = 300;
/** Searches fill the cache up to this share, and leave the rest to later writes. */
const FILLED_SHARE = 0.9;
/** A table that has not been searched for so long gives way to one that is being searched. */
export const IDLE_MS = 60_000;

/** The cached sketches of one field: those of all rows before `end`, and those written since it was made. */
export class VectorTable implements RowWatcher {
  /** Null stands for a deleted row, which a read that is under way may still return. */
  readonly sketches = new Map<string, Int16Array | null>();
  end: string;
  bytes = 0;
  usedAt = 0;

  constructor(
    private readonly cache: VectorCache,
    readonly set: DerivedSet,
    readonly name: string,
  ) {
    this.end = name;
  }

  changed(name: string, key: string, value: string | undefined): void {
    if (name !== this.name) return;
    if (value !== undefined) this.put(key, parseSketches(value));
    else this.put(key, name + key < this.end ? undefined : null);
    this.cache.trim();
  }

  broke(): void {
    this.cache.drop(this);
  }

  /** Takes the rows from `from` to `to`, if they continue the cached ones and there is room. */
  extend(from: string, to: string, rows: readonly Row[]): void {
    const bytes = rows.reduce((sum, { key, value }) => sum + ENTRY_OVERHEAD + key.length + value.length, 0);
    if (from !== this.end || !this.cache.makesRoom(this, bytes)) return;
    for (const { key, value } of rows) if (!this.sketches.has(key)) this.put(key, parseSketches(value));
    this.end = to;
  }

  private put(key: string, sketches: Int16Array | null | undefined): void {
    const more = bytesOf(key, sketches) - bytesOf(key, this.sketches.get(key));
    this.bytes += more;
    this.cache.bytes += more;
    if (sketches === undefined) this.sketches.delete(key);
    else this.sketches.set(key, sketches);
  }
}

function bytesOf(key: string, sketches: Int16Array | null | undefined): number {
  return sketches === undefined ? 0 : ENTRY_OVERHEAD + key.length + (sketches?.byteLength ?? 0);
}

/**
 * Keeps the sketches of the fields that are searched on this node. A search reads all sketches of a field, so
 * replacing the oldest ones would gain nothing. A field keeps its first rows instead.
 */
export class VectorCache {
  bytes = 0;
  /** The least recently searched table comes first. */
  private readonly tables = new Map<string, VectorTable>();

  constructor(
    private readonly mostBytes: () => number,
    private readonly clock: Pick<Clock, 'elapsed'>,
    /** Frees shared memory that was last used before this time, or returns false. */
    private readonly shedShared: (idleAt: number) => boolean,
  ) {}

  get isUsed(): boolean {
    return this.tables.size > 0;
  }

  /** A new table must be extended only with rows that were read after `Reading.begin`. */
  tableOf(set: DerivedSet, name: string): VectorTable {
    const table = this.tables.get(set.prefix + name) ?? new VectorTable(this, set, name);
    this.tables.delete(set.prefix + name);
    this.tables.set(set.prefix + name, table);
    set.watchers.add(table);
    table.usedAt = this.clock.elapsed();
    return table;
  }

  makesRoom(table: VectorTable, bytes: number): boolean {
    const fits = (): boolean => this.bytes + bytes <= this.mostBytes() * FILLED_SHARE;
    for (const other of this.tables.values()) {
      if (fits() || other.usedAt > table.usedAt - IDLE_MS) break;
      this.drop(other);
    }
    while (!fits()) if (!this.shedShared(table.usedAt - IDLE_MS)) break;
    return fits() && table.set.watchers.has(table);
  }

  trim(): void {
    while (this.bytes > this.mostBytes()) this.drop(this.tables.values().next().value!);
  }

  drop(table: VectorTable): void {
    table.set.watchers.delete(table);
    this.tables.delete(table.set.prefix + table.name);
    this.bytes -= table.bytes;
  }
}

import { type EngineRow, visitIteratorRows } from '../engine/index.js';
import {
  type DataKey,
  dataKey,
  quarantinedRowsRange,
  quarantineKey,
  type RecordStore,
} from '../records/index.js';
import { crc32 } from '../values/index.js';

/** The most damaged records that are kept, because each one uses some memory. */
const MAX_ROWS = 10_000;
const ROWS_PER_TRIP = 16;
const TIME_BYTES = 8;

interface Held {
  /** The row's key, in latin1. */
  readonly name: string;
  readonly bytes: number;
  /** The checksum of the damaged bytes, used to avoid storing the same record twice. */
  readonly crc: number;
  readonly sinceMs: number;
}

/**
 * Keeps copies of damaged records for diagnosis, while the records themselves are restored from other
 * replicas. The oldest copies are deleted when the limits are reached.
 */
export class DamagedRecordQuarantine {
  /** The stored copies by row key, oldest first. */
  private held = new Map<string, Held>();
  private heldBytes = 0;

  constructor(
    private readonly store: Pick<RecordStore, 'putRow' | 'iterate'>,
    private readonly maxBytes: () => number,
  ) {}

  get rows(): number {
    return this.held.size;
  }

  get bytes(): number {
    return this.heldBytes;
  }

  /** Loads the list of copies that earlier runs of the node stored. */
  start(): void {
    const found: Held[] = [];
    const add = ({ key, value }: EngineRow): void => {
      if (value.length >= TIME_BYTES) found.push(heldOf(key, value));
    };
    visitIteratorRows(this.store.iterate(quarantinedRowsRange()), ROWS_PER_TRIP, add, () =>
      this.restore(found),
    );
  }

  /**
   * Stores a copy of a damaged record, in place of any earlier copy for that key, unless it alone exceeds the
   * size limit. Returns false if the same bytes are already stored.
   */
  keep({ slot, db, hash, key }: DataKey, record: Buffer, nowMs: number): boolean {
    const row = quarantineKey(dataKey(slot, db, hash, key));
    const value = Buffer.allocUnsafe(TIME_BYTES + record.length);
    value.writeDoubleBE(nowMs);
    record.copy(value, TIME_BYTES);
    const held = heldOf(row, value);
    const before = this.held.get(held.name);
    if (before?.crc === held.crc && before.bytes === held.bytes) return false;
    if (before !== undefined) this.forget(before);
    if (held.bytes > this.maxBytes()) return true;
    this.add(held);
    this.store.putRow(row, value);
    this.trim();
    return true;
  }

  private restore(found: Held[]): void {
    const since = this.held;
    this.held = new Map();
    this.heldBytes = 0;
    for (const one of found.sort((a, b) => a.sinceMs - b.sinceMs)) if (!since.has(one.name)) this.add(one);
    for (const one of since.values()) this.add(one);
    this.trim();
  }

  private add(held: Held): void {
    this.held.set(held.name, held);
    this.heldBytes += held.bytes;
  }

  private forget(held: Held): void {
    this.held.delete(held.name);
    this.heldBytes -= held.bytes;
    this.store.putRow(Buffer.from(held.name, 'latin1'), null);
  }

  private trim(): void {
    for (const held of this.held.values()) {
      if (this.held.size <= MAX_ROWS && this.heldBytes <= this.maxBytes()) return;
      this.forget(held);
    }
  }
}

function heldOf(key: Buffer, value: Buffer): Held {
  const crc = crc32(value.subarray(TIME_BYTES));
  return { name: key.latin1Slice(), bytes: key.length + value.length, crc, sinceMs: value.readDoubleBE(0) };
}

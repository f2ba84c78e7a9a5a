import { fnv1a, isGone, type KeyRecord, type WriterTable } from '../values/index.js';
import type { DataKey } from './key-layout.js';

/** Places of a table, which is kept at most three quarters full. Each takes 16 bytes. */
const FIRST_PLACES = 1 << 8;
const MOST_PLACES = 1 << 19;
/** A table takes new dots for so long, unless it is full sooner, and then stays for as long again, ms. */
const OPEN_MS = 60_000;

type Key = Pick<DataKey, 'db' | 'hash' | 'key'>;

/**
 * The contexts of tombstones that were forgotten a moment ago, in memory. A deleted value may still be in a peer's queue or on the wire,
 * and must not be taken when it arrives. No message outlives its connection, so a restart may lose them.
 *
 * A key and a writer are known by a hash of 53 bits, their *name*, which is the same on all nodes.
 */
export class ForgottenDots {
  private open = new Table();
  private closed = new Table();
  private openedAt = 0;

  constructor(private readonly writers: WriterTable) {}

  /** The record's context as pairs of name and reading. */
  namesOf(key: Key, { context }: KeyRecord): number[] {
    return context.map((part, i) => (i % 2 === 0 ? this.nameOf(key, part) : part));
  }

  add(pairs: readonly number[]): void {
    for (let i = 0; i < pairs.length; i += 2) {
      if (this.open.isFull) this.turn();
      this.open.raise(pairs[i], pairs[i + 1]);
    }
  }

  /** Whether a forgotten tombstone of the key had seen this dot. */
  covers(key: Key, writer: number, hlc: number): boolean {
    if (hlc > this.open.highest && hlc > this.closed.highest) return false;
    const name = this.nameOf(key, writer);
    return hlc <= this.open.readingOf(name) || hlc <= this.closed.readingOf(name);
  }

  /** Whether the record has values, and all were deleted. A tombstone may return: it is forgotten again. */
  coversAll(key: Key, record: KeyRecord): boolean {
    if (this.open.highest === 0 && this.closed.highest === 0) return false;
    return record.siblings.every(({ writer, hlc }) => this.covers(key, writer, hlc)) && !isGone(record);
  }

  tick(elapsedMs: number): void {
    if (elapsedMs - this.openedAt < OPEN_MS) return;
    this.openedAt = elapsedMs;
    this.turn();
  }

  private turn(): void {
    this.closed = this.open;
    this.open = new Table();
  }

  private nameOf({ db, hash, key }: Key, writer: number): number {
    const { hashA, hashB } = this.writers;
    const high = fnv1a(key, hashB[writer] + db) >>> 11;
    return high * 2 ** 32 + ((hash ^ hashA[writer]) >>> 0);
  }
}

/** Readings by name, with open addressing. A place whose reading is 0 is free. */
class Table {
  highest = 0;
  private count = 0;
  private cells = new Float64Array(2 * FIRST_PLACES);

  get isFull(): boolean {
    return this.count >= 0.75 * MOST_PLACES;
  }

  readingOf(name: number): number {
    return this.cells[this.placeOf(name) + 1];
  }

  raise(name: number, reading: number): void {
    if (this.count >= 0.75 * (this.cells.length / 2)) this.grow();
    const at = this.placeOf(name);
    if (this.cells[at + 1] === 0) this.count++;
    this.cells[at] = name;
    this.cells[at + 1] = Math.max(this.cells[at + 1], reading);
    this.highest = Math.max(this.highest, reading);
  }

  private placeOf(name: number): number {
    const { cells } = this;
    const mask = cells.length - 2;
    let at = (name << 1) & mask;
    while (cells[at + 1] !== 0 && cells[at] !== name) at = (at + 2) & mask;
    return at;
  }

  private grow(): void {
    const old = this.cells;
    this.cells = new Float64Array(2 * old.length);
    this.count = 0;
    for (let at = 0; at < old.length; at += 2) if (old[at + 1] !== 0) this.raise(old[at], old[at + 1]);
  }
}

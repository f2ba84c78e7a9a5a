import { DATABASES, type DataKey, INTERNAL_DB, type RecordObserver } from '../records/index.js';
import {
  type KeyRecord,
  standing,
  TOMBSTONE,
  UNKNOWN,
  type Version,
  type WriterTable,
} from '../values/index.js';
import { liveBytes } from './live-bytes.js';

/** Of a database in what `save` keeps: its number, the keys that have an expiry, and the sum of these. */
const HEADER_BYTES = 17;
/** `save` ends with the bytes of each database: of the first 17 if no other is used, as older builds expect. */
const TRAILERS = [INTERNAL_DB + 1, DATABASES];

/**
 * How many keys are alive per database and slot, and how many bytes they take, kept exact by telling it every change of a record. A key whose time is up
 * counts until the expiry sweep has made a tombstone of it, as in Redis it counts until it is deleted.
 */
export class LiveCounts implements RecordObserver {
  /** False: the bytes lack those of large collections, or all that were there at the start, until `Recounter` has measured them. */
  isMeasured = true;
  /** The bytes may include those of a damaged record that was replaced: its length could not be read and subtracted. */
  mayBeTooHigh = false;
  /** A key has come to life, or is gone; null as long as nobody asks. */
  onLife: ((key: DataKey, born: Version | undefined) => void) | null = null;
  private readonly sizes = new Float64Array(DATABASES);
  private readonly totals: number[] = [];
  private clearedKeys = 0;
  private readonly expiring: number[] = [];
  /** Of their expiries, in whole seconds: so that sums of millions stay exact. */
  private readonly expirySums: number[] = [];
  /** Below nothing while the background count has not come yet to keys that were removed meanwhile. */
  private readonly slots: Int32Array[] = [];

  constructor(
    private readonly slotCount: number,
    private readonly writers: WriterTable,
  ) {}

  changed(
    db: number,
    slot: number,
    hash: number,
    before: KeyRecord | null,
    after: KeyRecord | null,
    key: string,
  ): void {
    const old = standing(before, this.writers);
    const now = standing(after, this.writers);
    const was = alive(old);
    const is = alive(now);
    if (before === UNKNOWN) this.mayBeTooHigh = true;
    if (was) this.sizes[db] -= liveBytes(key.length, before!);
    if (is) this.sizes[db] += liveBytes(key.length, after!);
    if (was !== is) {
      this.add(db, slot, is ? 1 : -1);
      this.onLife?.({ db, slot, hash, key }, is ? now : undefined);
    }
    const expired = was ? old!.expireAt : 0;
    const expires = is ? now!.expireAt : 0;
    if (expired === expires) return;
    if (expired !== 0) this.addExpiring(db, -1, -seconds(expired));
    if (expires !== 0) this.addExpiring(db, 1, seconds(expires));
  }

  private addExpiring(db: number, keys: number, sum: number): void {
    this.expiring[db] = (this.expiring[db] ?? 0) + keys;
    this.expirySums[db] = (this.expirySums[db] ?? 0) + sum;
  }

  private add(db: number, slot: number, keys: number): void {
    this.slots[db] ??= new Int32Array(this.slotCount);
    this.slots[db][slot] += keys;
    this.totals[db] = (this.totals[db] ?? 0) + keys;
  }

  /** Has `Recounter` measure the bytes if they may be too high. That reads all records, so only a node above its bound asks. */
  measureIfInDoubt(): void {
    if (this.mayBeTooHigh) this.isMeasured = false;
  }

  addBytes(db: number, bytes: number): void {
    this.sizes[db] += bytes;
  }

  /** Of the live keys of clients: see `liveBytes`. */
  get bytes(): number {
    let bytes = 0;
    for (let db = 0; db < this.totals.length; db++)
      if (db !== INTERNAL_DB) bytes += Math.max(0, this.sizes[db]);
    return bytes;
  }

  /** The sum of a figure over the databases of clients. */
  ofClients(figure: 'total' | 'withExpiry'): number {
    let keys = 0;
    for (let db = 0; db < this.totals.length; db++) if (db !== INTERNAL_DB) keys += this[figure](db);
    return keys;
  }

  total(db: number): number {
    return Math.max(0, this.totals[db] ?? 0);
  }

  /** The keys that flushes have taken since the last call. */
  takeCleared(): number {
    const keys = this.clearedKeys;
    this.clearedKeys = 0;
    return keys;
  }

  /** Keys with an expiry. */
  withExpiry(db: number): number {
    return Math.max(0, this.expiring[db] ?? 0);
  }

  /** When the keys that have an expiry expire, on average, Unix ms. */
  meanExpiry(db: number): number {
    return ((this.expirySums[db] ?? 0) * 1000) / this.withExpiry(db);
  }

  slot(db: number, slot: number): number {
    return Math.max(0, this.slots[db]?.[slot] ?? 0);
  }

  /** Of all databases together. */
  inSlot(slot: number): number {
    let keys = 0;
    for (const counts of this.slots) if (counts !== undefined) keys += counts[slot];
    return Math.max(0, keys);
  }

  /** All figures, to be kept over a clean stop. */
  save(): Buffer {
    const dbs = this.slots.flatMap((counts, db) => (counts ? [db] : []));
    const rowBytes = HEADER_BYTES + this.slotCount * 4;
    const sizes =
      this.isMeasured && !this.mayBeTooHigh ? TRAILERS.find((count) => count >= this.slots.length)! : 0;
    const out = Buffer.alloc(dbs.length * rowBytes + sizes * 8);
    dbs.forEach((db, i) => {
      const at = i * rowBytes;
      out[at] = db;
      out.writeDoubleBE(this.withExpiry(db), at + 1);
      out.writeDoubleBE(this.expirySums[db] ?? 0, at + 9);
      for (let slot = 0; slot < this.slotCount; slot++)
        out.writeUInt32BE(this.slot(db, slot), at + HEADER_BYTES + slot * 4);
    });
    for (let db = 0; db < sizes; db++) out.writeDoubleBE(this.sizes[db], dbs.length * rowBytes + db * 8);
    return out;
  }

  /** Adds what `save` kept. False when it does not fit, as what earlier versions kept, without sums. */
  restore(saved: Buffer): boolean {
    const rowBytes = HEADER_BYTES + this.slotCount * 4;
    const sizes = [...TRAILERS, 0].find(
      (count) => saved.length >= count * 8 && (saved.length - count * 8) % rowBytes === 0,
    );
    if (sizes === undefined) return false;
    const end = saved.length - sizes * 8;
    if (sizes === 0) this.isMeasured = false;
    for (let db = 0; db < sizes; db++) this.sizes[db] += saved.readDoubleBE(end + db * 8);
    for (let at = 0; at < end; at += rowBytes) {
      const db = saved[at];
      this.addExpiring(db, saved.readDoubleBE(at + 1), saved.readDoubleBE(at + 9));
      for (let slot = 0; slot < this.slotCount; slot++) {
        const keys = saved.readUInt32BE(at + HEADER_BYTES + slot * 4);
        if (keys > 0) this.add(db, slot, keys);
      }
    }
    return true;
  }

  cleared(db: number): void {
    this.sizes[db] = 0;
    this.clearedKeys += this.total(db);
    this.totals[db] = 0;
    this.expiring[db] = 0;
    this.expirySums[db] = 0;
    this.slots[db]?.fill(0);
  }

  /** A damaged record counts until another takes its place. */
  doubted(): void {}

  blank(): LiveCounts {
    return new LiveCounts(this.slotCount, this.writers);
  }

  /** Adds everything in `from`, or with -1 takes it out. */
  addAll(from: LiveCounts, times: 1 | -1): void {
    for (let db = 0; db < DATABASES; db++) this.sizes[db] += times * from.sizes[db];
    from.slots.forEach((counts, db) => {
      for (let slot = 0; slot < this.slotCount; slot++)
        if (counts[slot] !== 0) this.add(db, slot, times * counts[slot]);
    });
    from.expiring.forEach((keys, db) => {
      this.addExpiring(db, times * keys, times * from.expirySums[db]);
    });
  }
}

function alive(version: Version | undefined): boolean {
  return version !== undefined && version.type !== TOMBSTONE;
}

function seconds(unixMs: number): number {
  return Math.round(unixMs / 1000);
}

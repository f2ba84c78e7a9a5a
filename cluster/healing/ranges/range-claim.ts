import type { SlotTrees } from '../../../storage/indexes/index.js';
import type { DataKey } from '../../../storage/records/index.js';
import { type KeyRecord, SLOTS } from '../../../storage/values/index.js';
import type { FrameReader, FrameWriter } from '../../rpc/index.js';
import { highestHlc } from '../../versions/index.js';

/** The keys of a range fall into so many parts, each with its own sum, so that a busy key spoils only one. */
export const PARTS = 64;

export const partOf = (keyHash: number): number => keyHash & (PARTS - 1);

/** What the coordinator takes a member to be for a slot. A slot without a candidate has 0. */
export const Role = { Replica: 1, Other: 2 } as const;
const SLOT_BITS = 14;

/** Rows of an index, up to but without `to`. */
export interface RowRange {
  readonly from: Buffer;
  readonly to: Buffer;
}

/** For each part, what some records add to the Merkle trees. */
export class PartSums {
  readonly halves = new Int32Array(2 * PARTS);

  add(trees: SlotTrees, { db, hash }: DataKey, record: KeyRecord): void {
    const at = 2 * partOf(hash);
    this.halves[at] += trees.hashA(db, hash, record);
    this.halves[at + 1] += trees.hashB(db, hash, record);
  }

  equalParts({ halves }: PartSums): boolean[] {
    const isEqual = (at: number): boolean => halves[at] === this.halves[at];
    return Array.from({ length: PARTS }, (_, part) => isEqual(2 * part) && isEqual(2 * part + 1));
  }
}

/**
 * What a coordinator expects of one member, in place of a list of keys. In the slots that the member
 * replicates, the records that a range of its index leads to have these sums. The other slots are empty.
 */
export class RangeClaim {
  readonly roles = new Uint8Array(SLOTS);
  /** The slots that have a role. */
  readonly slots: number[] = [];
  readonly sums = new PartSums();
  /** The highest clock reading in the sums. Younger records are not due, and do not count. */
  upTo = 0;
  /** The number of records in the sums. */
  records = 0;

  constructor(readonly range: RowRange) {}

  add(trees: SlotTrees, key: DataKey, record: KeyRecord, isReplica: boolean): void {
    this.addSlot(key.slot, isReplica ? Role.Replica : Role.Other);
    if (!isReplica) return;
    this.records++;
    this.sums.add(trees, key, record);
    this.upTo = Math.max(this.upTo, highestHlc(record));
  }

  private addSlot(slot: number, role: number): void {
    if (this.roles[slot] === 0) this.slots.push(slot);
    this.roles[slot] = role;
  }

  /** from to upTo:f64 records:u16, two u32 for each part, count:u16, then for each slot role:u2 slot:u14. */
  write(out: FrameWriter): void {
    out.latin1(this.range.from.latin1Slice());
    out.latin1(this.range.to.latin1Slice());
    out.f64(this.upTo);
    out.u16(this.records);
    for (const half of this.sums.halves) out.u32(half >>> 0);
    out.u16(this.slots.length);
    for (const slot of this.slots) out.u16((this.roles[slot] << SLOT_BITS) | slot);
  }

  static read(body: FrameReader): RangeClaim {
    const row = (): Buffer => Buffer.from(body.latin1(), 'latin1');
    const claim = new RangeClaim({ from: row(), to: row() });
    claim.upTo = body.f64();
    claim.records = body.u16();
    for (let at = 0; at < 2 * PARTS; at++) claim.sums.halves[at] = body.u32();
    for (let left = body.u16(); left > 0; left--) {
      const both = body.u16();
      claim.addSlot(both & (SLOTS - 1), both >> SLOT_BITS);
    }
    return claim;
  }
}

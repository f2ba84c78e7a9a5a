import type { SlotTrees } from '../../../storage/indexes/index.js';
import { fnv1a } from '../../../storage/values/index.js';
import { slotOf } from '../../ring/index.js';
import { PARTS, partOf, type RangeClaim, Role } from './range-claim.js';

interface OtherSlotsOptions {
  readonly trees: SlotTrees;
  readonly areTreesExact: () => boolean;
  /** The keys that clients of this node watch or read, and those of its pending proposals. */
  readonly busyKeys: () => Iterable<string>;
}

/** Shows, without knowing a round's keys, that this node has nothing of those that it does not replicate. */
export class OtherSlots {
  constructor(private readonly options: OtherSlotsOptions) {}

  /** Returns for each part of the claim whether that is certain. */
  clearParts({ slots, roles }: RangeClaim): boolean[] {
    const others = slots.filter((slot) => roles[slot] !== Role.Replica);
    const clear: boolean[] = Array(PARTS).fill(true);
    if (others.length === 0) return clear;
    if (!this.areEmpty(others)) return clear.fill(false);
    for (const key of this.options.busyKeys())
      if (roles[slotOf(key)] === Role.Other) clear[partOf(fnv1a(key))] = false;
    return clear;
  }

  /** A fallback's copies count in the trees. A hint has no value of its own: it sends the current record. */
  private areEmpty(slots: readonly number[]): boolean {
    const { trees, areTreesExact } = this.options;
    return areTreesExact() && slots.every((slot) => trees.slotA(slot) === 0 && trees.slotB(slot) === 0);
  }
}

import { SLOTS } from '../ring/index.js';

/** A range of slots that includes both ends. */
export type SlotRange = readonly [first: number, last: number];

export class SlotSet {
  size = 0;
  private readonly flags = new Uint8Array(SLOTS);

  has(slot: number): boolean {
    return this.flags[slot] === 1;
  }

  /** Adds a slot. Returns false if it was already in the set. */
  add(slot: number): boolean {
    if (this.flags[slot] === 1) return false;
    this.flags[slot] = 1;
    this.size++;
    return true;
  }

  delete(slot: number): void {
    if (this.flags[slot] === 0) return;
    this.flags[slot] = 0;
    this.size--;
  }

  ranges(): SlotRange[] {
    const ranges: SlotRange[] = [];
    if (this.size === 0) return ranges;
    for (let slot = 0; slot < SLOTS; slot++) {
      if (this.flags[slot] === 0) continue;
      const first = slot;
      while (slot + 1 < SLOTS && this.flags[slot + 1] === 1) slot++;
      ranges.push([first, slot]);
    }
    return ranges;
  }
}

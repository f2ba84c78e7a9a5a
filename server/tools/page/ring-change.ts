import { slotPlace } from '../../../cluster/ring/ring-places.js';
import { replicasBySlot, type SlotShift, slotShifts } from '../../../cluster/ring/ring-plan.js';
import type { RingShape } from '../../../cluster/ring/ring-replicas.js';
import { SLOTS, slotOf } from '../../../cluster/ring/slot.js';
import type { Layout } from './layout.js';

/** The effect of a membership change on the placement of all slots, and of single keys. */
export interface RingChange {
  readonly shifts: readonly SlotShift[];
  /**
   * Returns the names of a key's replicas before and after the change, in preference order. `at` is the key's
   * position on the ring, from 0 to 1.
   */
  follow(key: string): { readonly before: string[]; readonly after: string[]; readonly at: number };
}

let workedOutFor = '';
let workedOut: RingChange | undefined;

/**
 * Computes the effect of a membership change. The last result is cached, because the page is redrawn every
 * second.
 */
export function ringChange(before: Layout, after: Layout, shape: RingShape): RingChange {
  const key = JSON.stringify([before, after, shape]);
  if (workedOut === undefined || key !== workedOutFor) workedOut = workOut(before, after, shape);
  workedOutFor = key;
  return workedOut;
}

function workOut(before: Layout, after: Layout, shape: RingShape): RingChange {
  const [was, is] = [before, after].map(({ members, table }) => {
    const replicas = replicasBySlot(members, shape, table);
    return (slot: number): string[] => Array.from(replicas[slot], (member) => members[member].name);
  });
  return {
    shifts: slotShifts(before.members, after.members, shape, before.table, after.table),
    follow: (key) => {
      const slot = slotOf(String.fromCharCode(...new TextEncoder().encode(key)));
      return {
        before: was(slot),
        after: is(slot),
        at: after.table === undefined ? slotPlace(slot) / 2 ** 32 : slot / SLOTS,
      };
    },
  };
}

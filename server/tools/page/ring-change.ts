import { buildRing, type Ring, type RingMember } from '../../../cluster/ring/ring.js';
import { slotPlace } from '../../../cluster/ring/ring-places.js';
import { type SlotShift, slotShifts } from '../../../cluster/ring/ring-plan.js';
import { slotOf } from '../../../cluster/ring/slot.js';

export interface RingShape {
  readonly replicas: number;
  readonly vnodes: number;
}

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
export function ringChange(
  before: readonly RingMember[],
  after: readonly RingMember[],
  shape: RingShape,
): RingChange {
  const key = JSON.stringify([before, after, shape]);
  if (workedOut === undefined || key !== workedOutFor) workedOut = workOut(before, after, shape);
  workedOutFor = key;
  return workedOut;
}

function workOut(before: readonly RingMember[], after: readonly RingMember[], shape: RingShape): RingChange {
  const { replicas, vnodes } = shape;
  const [was, is] = [before, after].map((members) => buildRing(members, vnodes, replicas));
  const holders = (ring: Ring, members: readonly RingMember[], slot: number): string[] =>
    Array.from(ring.preference[slot], (member) => members[member].name);
  return {
    shifts: slotShifts(before, after, shape),
    follow: (key) => {
      const slot = slotOf(String.fromCharCode(...new TextEncoder().encode(key)));
      return {
        before: holders(was, before, slot),
        after: holders(is, after, slot),
        at: slotPlace(slot) / 2 ** 32,
      };
    },
  };
}

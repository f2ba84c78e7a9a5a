import { buildRing, type Ring, type RingMember } from '../../cluster/ring/ring.js';
import { slotPlace } from '../../cluster/ring/ring-places.js';
import { type SlotShift, slotShifts } from '../../cluster/ring/ring-plan.js';
import { slotOf } from '../../cluster/ring/slot.js';

export interface RingShape {
  readonly replicas: number;
  readonly vnodes: number;
}

/** What a change of the members means, for all slots and for single keys. */
export interface RingChange {
  readonly shifts: readonly SlotShift[];
  /**
   * Whose a key's copies are before and after, the first one first, and where on the ring the key is: a part
   * of the circle.
   */
  follow(key: string): { readonly before: string[]; readonly after: string[]; readonly at: number };
}

let workedOutFor = '';
let workedOut: RingChange | undefined;

/** Worked out once for each list of members: the page is drawn every second. */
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

import { SLOTS } from '../../storage/values/slots.js';
import { ONLY_GROUP } from './groups.js';
import { majority } from './levels.js';
import type { Member } from './member.js';
import { buildRing } from './ring.js';

/** The replicas of some slots, and who stands in for them. */
export interface ReplicaList {
  /** Members by their numbers: the replicas, best first, then the fallbacks, in order. */
  readonly order: Uint16Array;
  /** The first of them. */
  readonly replicas: Uint16Array;
  /**
   * Of how many replicas a quorum is made on each side of a change of the ring (`ring/ring-state.ts`): the replicas are those of both sides
   * together. Without a change both are the number of replicas.
   */
  readonly sides: readonly [number, number];
  /** So many of each side's are among the replicas: all, except those that are lost for good. */
  readonly held: readonly [number, number];
  /** So many of the replicas, the first ones, are on both sides. */
  readonly shared: number;
  /** So many replicas are a majority on both sides. */
  readonly majority: number;
}

/** Where every slot is, for one list of members or, while slots move, for two. Slots with the same replicas in the same order share a list. */
export interface Placement {
  readonly lists: readonly ReplicaList[];
  /** By slot: which of them is its. */
  readonly listOf: Uint16Array;
}

/** By the ring of these members. `numberOf` gives the number by which this node knows a member. */
export function placed(
  members: readonly Member[],
  replicas: number,
  vnodes: number,
  numberOf: (member: Member) => number,
  unsharded = false,
): Placement {
  const size = Math.min(replicas, members.length);
  const numbers = members.map(numberOf);
  const { preference } = buildRing(members, vnodes);
  return gather(
    (slot) => preference[unsharded ? ONLY_GROUP : slot],
    (walk) => {
      const order = Uint16Array.from(walk, (index) => numbers[index]);
      return replicaList(order, size, [size, size], [size, size]);
    },
  );
}

/**
 * Replicas of both: those of `from` first, without those that are `gone`. A slot that does not move keeps its replicas as they are.
 *
 * Those on both sides come before all others, and so coordinate. A leader that ceased to be a replica could not learn what came of its last round.
 */
export function joined(from: Placement, to: Placement, gone: ReadonlySet<number>): Placement {
  const pairs = new Map<number, object>();
  const pairOf = (slot: number): object => {
    const id = from.listOf[slot] * 0x1_0000 + to.listOf[slot];
    let pair = pairs.get(id);
    if (pair === undefined) {
      pair = { slot };
      pairs.set(id, pair);
    }
    return pair;
  };
  return gather(pairOf, (pair) => {
    const { slot } = pair as { slot: number };
    const a = from.lists[from.listOf[slot]];
    const b = to.lists[to.listOf[slot]];
    const left = a.replicas.filter((replica) => !gone.has(replica));
    const shared = left.filter((replica) => b.replicas.includes(replica));
    const union = new Set([...shared, ...left, ...b.replicas]);
    if (union.size === a.replicas.length && left.length === union.size && b.replicas.length === union.size)
      return a;
    const order = new Set([...union, ...b.order, ...a.order]);
    const sides = [a.replicas.length, b.replicas.length] as const;
    return replicaList(Uint16Array.from(order), union.size, sides, [left.length, b.replicas.length]);
  });
}

/**
 * So many of the list's replicas hold at least `inA` on the one side and `inB` on the other; all of them where too many are lost for good: whatever is
 * left of a side is among them.
 */
export function onBothSides({ replicas, held: [a, b] }: ReplicaList, inA: number, inB: number): number {
  return replicas.length + Math.min(0, Math.max(inA - a, inB - b));
}

/** So many replicas that any quorum of `needed` replicas, seen from either side alone, meets one of them. */
export function meeting({ replicas, sides, held }: ReplicaList, needed: number): number {
  const missing = Math.max(sides[0] - 2 * held[0], sides[1] - 2 * held[1]);
  return Math.min(replicas.length, 2 * replicas.length - needed + 1 + missing);
}

/** 1 where the member is a replica. */
export function slotsIn({ lists, listOf }: Placement, member: number): Uint8Array {
  const held = lists.map(({ replicas }) => (replicas.includes(member) ? 1 : 0));
  const slots = new Uint8Array(SLOTS);
  for (let slot = 0; slot < SLOTS; slot++) slots[slot] = held[listOf[slot]];
  return slots;
}

/** The same members in the same places. */
export function samePlaces(a: readonly Member[], b: readonly Member[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ name, tokens, rack, weight }, i) => {
      const other = b[i];
      return name === other.name && tokens === other.tokens && rack === other.rack && weight === other.weight;
    })
  );
}

function replicaList(
  order: Uint16Array,
  size: number,
  sides: readonly [number, number],
  held: readonly [number, number],
): ReplicaList {
  const replicas = order.subarray(0, size);
  const [a, b] = sides;
  const list = { order, replicas, sides, held, shared: held[0] + held[1] - size, majority: 0 };
  return { ...list, majority: onBothSides(list, majority(a), majority(b)) };
}

function gather<T extends object>(of: (slot: number) => T, make: (of: T) => ReplicaList): Placement {
  const lists: ReplicaList[] = [];
  const listOf = new Uint16Array(SLOTS);
  const known = new Map<T, number>();
  for (let slot = 0; slot < SLOTS; slot++) {
    const one = of(slot);
    let index = known.get(one);
    if (index === undefined) {
      index = lists.push(make(one)) - 1;
      known.set(one, index);
    }
    listOf[slot] = index;
  }
  return { lists, listOf };
}

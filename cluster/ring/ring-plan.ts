import { SLOTS } from '../../storage/values/slots.js';
import { buildRing } from './ring.js';
import type { RingShape } from './ring-replicas.js';
import { seatNewcomer } from './ring-seats.js';
import { isWeight, LEAST_WEIGHT, MOST_WEIGHT, type RingMember } from './ring-tokens.js';
import { recut, type ShardTable } from './shard-table.js';

/**
 * A change of the members that an operator requests. `leave` and `remove` give the same ring, and differ only
 * in which nodes supply the data.
 */
export type RingChange<M extends RingMember> =
  | { readonly kind: 'join'; readonly member: M }
  | { readonly kind: 'leave' | 'remove'; readonly name: string }
  /**
   * The new node takes the tokens and weight of the member `name`. It also takes the rack, unless it names
   * another, which moves slots. If `lives` is true, the old member is still running and hands its data over.
   */
  | { readonly kind: 'replace'; readonly name: string; readonly by: M; readonly lives?: boolean }
  | { readonly kind: 'weight'; readonly name: string; readonly weight: number };

export type Planned<M> = { readonly members: readonly M[] } | { readonly refused: string };

/**
 * Returns the members after the change, or the reason for refusing it. Choosing a new node's tokens takes up
 * to a second with a thousand members.
 */
export function planChange<M extends RingMember>(
  members: readonly M[],
  change: RingChange<M>,
  shape: RingShape,
): Planned<M> {
  if (change.kind === 'join') {
    if (isNamed(members, change.member.name)) return refuse(`${change.member.name} is a member already`);
    if (!isWeight(change.member.weight)) return refuse(WRONG_WEIGHT);
    return { members: [...members, seatNewcomer(members, change.member, shape)] };
  }
  const { name } = change;
  const old = members.find((member) => member.name === name);
  if (old === undefined) return refuse(`${name} is not a member`);
  const others = members.filter((member) => member !== old);
  if (change.kind === 'weight') {
    if (!isWeight(change.weight)) return refuse(WRONG_WEIGHT);
    return { members: members.map((one) => (one === old ? { ...one, weight: change.weight } : one)) };
  }
  if (change.kind === 'replace') {
    if (isNamed(others, change.by.name)) return refuse(`${change.by.name} is a member already`);
    const { tokens, weight } = old;
    return { members: [...others, { ...change.by, rack: change.by.rack || old.rack, tokens, weight }] };
  }
  if (others.length === 0) return refuse(`${name} is the only member`);
  return { members: others };
}

/** The number of slots that one member gains and loses as a replica in a ring change. */
export interface SlotShift {
  readonly name: string;
  /** The number of slots of which the member is a replica after the change. */
  readonly copies: number;
  readonly gains: number;
  readonly loses: number;
}

/** Returns each slot's replicas as indexes into `members`. Without a table, the members' tokens decide. */
export function replicasBySlot(
  members: readonly RingMember[],
  { replicas, vnodes }: RingShape,
  table?: ShardTable,
): readonly Iterable<number>[] {
  return table === undefined ? buildRing(members, vnodes, replicas).preference : recut(table, SLOTS);
}

/** Returns the gains and losses of each node that is a member before or after the change, sorted by name. */
export function slotShifts(
  before: readonly RingMember[],
  after: readonly RingMember[],
  shape: RingShape,
  tableBefore?: ShardTable,
  tableAfter?: ShardTable,
): SlotShift[] {
  const was = replicasBySlot(before, shape, tableBefore);
  const is = replicasBySlot(after, shape, tableAfter);
  const names = [...new Set([...before, ...after].map(({ name }) => name))].sort();
  const numbers = new Map(names.map((name, number) => [name, number]));
  const oldNumbers = before.map(({ name }) => numbers.get(name)!);
  const newNumbers = after.map(({ name }) => numbers.get(name)!);
  const shifts = names.map((name) => ({ name, copies: 0, gains: 0, loses: 0 }));
  for (let slot = 0; slot < SLOTS; slot++) {
    const old = [...was[slot]].map((member) => oldNumbers[member]);
    const now = [...is[slot]].map((member) => newNumbers[member]);
    for (const member of old) if (!now.includes(member)) shifts[member].loses++;
    for (const member of now) {
      shifts[member].copies++;
      if (!old.includes(member)) shifts[member].gains++;
    }
  }
  return shifts;
}

const WRONG_WEIGHT = `a weight must be from ${LEAST_WEIGHT} to ${MOST_WEIGHT}`;

function isNamed(members: readonly RingMember[], name: string): boolean {
  return members.some((member) => member.name === name);
}

function refuse(refused: string): { refused: string } {
  return { refused };
}

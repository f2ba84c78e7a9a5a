import { slotOf } from './slot.js';

/**
 * A group is the slots that one step may touch: they have the same replicas in the same order, one coordinator and one register. In a sharded
 * cluster each slot is a group. In an unsharded one all slots are one.
 *
 * A group goes by the number of its first slot, so tables by slot answer for groups too. A key is never filed under that number: its slot is `slotOf`.
 */
export const ONLY_GROUP = 0;

/** Whether the key belongs to the group of that number, in one of the two modes. */
export function mayBeIn(group: number, key: string): boolean {
  return group === ONLY_GROUP || slotOf(key) === group;
}

/** As operators are told it. */
export function modeName({ unsharded }: { readonly unsharded: boolean }): string {
  return unsharded ? 'unsharded' : 'sharded';
}

/** The setting `sharding`. */
export type Sharding = 'auto' | 'no' | 'yes';

/** A founder of a cluster, and what it wants. `yes` is told as no wish. */
interface Founder {
  readonly busAddress: string;
  readonly sharding?: Sharding | undefined;
}

/** Whether a new cluster is unsharded; a text: why its founders cannot have what they want. */
export function beginsUnsharded(founders: readonly Founder[], replicas: number): boolean | string {
  const against = founders.find(({ sharding }) => sharding === 'no');
  const sharded = founders.find(({ sharding }) => sharding !== 'auto' && sharding !== 'no');
  if (against === undefined) return sharded === undefined && founders.length <= replicas;
  const no = `sharding is no on ${against.busAddress}`;
  if (sharded !== undefined) return `${no}, but ${sharded.busAddress} wants a sharded cluster`;
  if (founders.length <= replicas) return true;
  return `${no}, but an unsharded cluster has at most ${replicas} members, the number of replicas, and the seeds are ${founders.length}`;
}

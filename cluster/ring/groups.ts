import { slotOf } from './slot.js';

/**
 * The number of the single group of an unsharded cluster.
 *
 * A group is a set of slots that one linearizable operation may touch. They share their replicas, their
 * coordinator and their register. In a sharded cluster each slot is a group, and in an unsharded one all
 * slots form one group.
 *
 * A group has the number of its first slot, so tables indexed by slot also work for groups. Keys are always
 * stored under their own slot (`slotOf`), not under the group's number.
 */
export const ONLY_GROUP = 0;

/** Whether the key belongs to this group in at least one of the two modes, sharded and unsharded. */
export function mayBeIn(group: number, key: string): boolean {
  return group === ONLY_GROUP || slotOf(key) === group;
}

/** Returns the name of the cluster's mode, for messages to operators. */
export function modeName({ unsharded }: { readonly unsharded: boolean }): string {
  return unsharded ? 'unsharded' : 'sharded';
}

/** The values of the setting `sharding`. */
export type Sharding = 'auto' | 'no' | 'yes';

/** One of a new cluster's first nodes, with its `sharding` setting. A node with `yes` sends no value. */
interface Founder {
  readonly busAddress: string;
  readonly sharding?: Sharding | undefined;
}

/** Returns whether a new cluster starts unsharded, or an error text if the founders' settings conflict. */
export function beginsUnsharded(founders: readonly Founder[], replicas: number): boolean | string {
  const against = founders.find(({ sharding }) => sharding === 'no');
  const sharded = founders.find(({ sharding }) => sharding !== 'auto' && sharding !== 'no');
  if (against === undefined) return sharded === undefined && founders.length <= replicas;
  const no = `sharding is no on ${against.busAddress}`;
  if (sharded !== undefined) return `${no}, but ${sharded.busAddress} wants a sharded cluster`;
  if (founders.length <= replicas) return true;
  return `${no}, but an unsharded cluster has at most ${replicas} members, the number of replicas, and the seeds are ${founders.length}`;
}

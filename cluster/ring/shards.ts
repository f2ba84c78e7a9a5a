import { slotOf } from './slot.js';

/**
 * The number of the single shard of an unsharded cluster.
 *
 * A shard is a range of slots that share their replicas, their coordinator and their register. An unsharded
 * cluster has one shard. Dynamo mode has none: there each slot has a register of its own. Code that serves
 * both therefore speaks of a *register*.
 *
 * A shard and its register have the number of their first slot, so tables indexed by slot also work for
 * shards. Keys are always stored under their own slot (`slotOf`), not under the shard's number.
 */
export const ONLY_SHARD = 0;

/** Whether the key belongs to this shard with any number of shards. A shard's width divides its number. */
export function mayBeIn(shard: number, key: string): boolean {
  if (shard === ONLY_SHARD) return true;
  const widest = shard & -shard;
  return (slotOf(key) & -widest) === shard;
}

/** Returns the name of the cluster's mode, for messages to operators. */
export function modeName({ unsharded }: { readonly unsharded: boolean }): string {
  return unsharded ? 'unsharded' : 'sharded';
}

/** The values of the setting `sharding`. */
export type Sharding = 'auto' | 'no' | 'yes' | 'consensus';

/** One of a new cluster's first nodes, with its `sharding` setting. A node with `yes` sends no value. */
interface Founder {
  readonly busAddress: string;
  readonly sharding?: Sharding | undefined;
}

/** Returns whether a new cluster starts unsharded, or an error text if the founders' settings conflict. */
export function beginsUnsharded(founders: readonly Founder[], replicas: number): boolean | string {
  const against = founders.find(({ sharding }) => sharding === 'no');
  const sharded = founders.find(({ sharding }) => sharding !== 'auto' && sharding !== 'no');
  const withShards = founders.find(({ sharding }) => sharding === 'consensus');
  const withDynamo = founders.find(({ sharding = 'yes' }) => sharding === 'yes');
  if (withShards !== undefined && withDynamo !== undefined)
    return `sharding is consensus on ${withShards.busAddress}, but ${withDynamo.busAddress} wants Dynamo mode`;
  if (against === undefined) return sharded === undefined && founders.length <= replicas;
  const no = `sharding is no on ${against.busAddress}`;
  if (sharded !== undefined) return `${no}, but ${sharded.busAddress} wants a sharded cluster`;
  if (founders.length <= replicas) return true;
  return `${no}, but an unsharded cluster has at most ${replicas} members, the number of replicas, and the seeds are ${founders.length}`;
}

import type { Sample } from './placement.js';

/** The parts of a `Topology` that are compared. */
interface RingView {
  readonly epoch: number;
  readonly shards: number;
  readonly shardWidth: number;
  readonly gone: ReadonlySet<number>;
  readonly firstLive: Uint16Array;
  sameReplicas(slot: number, than: this): boolean;
}

/**
 * Whether the sample is one of several shards, and has had the same replicas and coordinator since `before`.
 * The new ring has then let no other node coordinate its plain writes.
 */
export function isUnchangedShard({ slot, count }: Sample, now: RingView, before: RingView): boolean {
  if (now.shards <= 1 || now.shards !== before.shards) return false;
  // In a skipped epoch the shard may have had another coordinator.
  if (now.epoch !== before.epoch + 1) return false;
  // A lost member's number may stand for another disk.
  if (now.gone.size + before.gone.size > 0) return false;
  // Shards that share a list of replicas may have had different ones.
  if (count !== now.shardWidth) return false;
  return now.sameReplicas(slot, before) && now.firstLive[slot] === before.firstLive[slot];
}

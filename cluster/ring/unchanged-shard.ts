import type { Sample } from './placement.js';
import type { RingState } from './ring-state.js';

/** The parts of a `Topology` that are compared. */
interface RingView {
  readonly epoch: number;
  readonly ring: RingState;
  readonly shards: number;
  readonly shardWidth: number;
  readonly gone: ReadonlySet<number>;
  readonly firstLive: Uint16Array;
  sameReplicas(slot: number, than: this): boolean;
}

/**
 * Whether the sample has had the same replicas and coordinator since `before`, and is one of several shards
 * unless only the slot prefixes have changed. The new ring has then let no other node coordinate its plain
 * writes.
 */
export function isUnchangedShard({ slot, count }: Sample, now: RingView, before: RingView): boolean {
  const hasNewPrefixes = now.ring.prefixes?.version !== before.ring.prefixes?.version;
  if (now.shards < (hasNewPrefixes ? 1 : 2) || now.shards !== before.shards) return false;
  // In a skipped epoch the shard may have had another coordinator.
  if (now.epoch !== before.epoch + 1) return false;
  // A lost member's number may stand for another disk.
  if (now.gone.size + before.gone.size > 0) return false;
  // Shards that share a list of replicas may have had different ones.
  if (count !== now.shardWidth) return false;
  return now.sameReplicas(slot, before) && now.firstLive[slot] === before.firstLive[slot];
}

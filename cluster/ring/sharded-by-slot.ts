// The rules for a cluster that is *sharded by slot*: its ring has `serialWrites`, but no shards. Each slot
// has a register, as in Dynamo mode, and all writes at a majority level go through it, as with shards. So it
// runs on the code of those two kinds, and these rules choose between them.
//
// Releases 0.23 to 0.25 made such a ring when a cluster sharded itself. This version only keeps one.
// `ringkv shard --consensus` converts it, but no node may do so unasked: most slots move, so each disk needs
// room for up to twice its data. The rules would be needed even then, until the slots have moved.

import type { Topology } from './topology.js';

function isShardedBySlot({ hasSerialWrites, shards }: Topology): boolean {
  return hasSerialWrites && shards === 0;
}

/** Whether writes at a majority level go through a register: that of their shard, or that of their slot. */
export function writesThroughRegisters(topology: Topology): boolean {
  return topology.hasSteps || isShardedBySlot(topology);
}

/**
 * Whether no write at a majority level passes a slot's register by. An overwrite does if fallbacks may take
 * it.
 */
export function slotRegistersSeeAllWrites(topology: Topology): boolean {
  return isShardedBySlot(topology) && !topology.hasSloppyMajorities;
}

/** Whether plain reads must stand in, because a slot's register cannot be read while disks are full. */
export function slotRegistersMayRefuseReads(topology: Topology): boolean {
  return isShardedBySlot(topology) && topology.failingDisks.length > 0;
}

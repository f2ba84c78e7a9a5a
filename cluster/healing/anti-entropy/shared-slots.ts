import type { SlotTrees } from '../../../storage/indexes/index.js';
import { SLOTS } from '../../../storage/values/index.js';
import type { Topology } from '../../ring/index.js';
import type { PeerId } from '../../rpc/index.js';

/**
 * Number of branches below the Merkle root. Each covers consecutive slots, which are compared one by one only
 * if the branch differs.
 */
export const BRANCHES = 128;
export const SLOTS_PER_BRANCH = SLOTS / BRANCHES;

/** The 64-bit checksum of a Merkle tree node, in two halves. */
export interface Sum {
  readonly a: number;
  readonly b: number;
}

export const NOTHING: Sum = { a: 0, b: 0 };

export function same(one: Sum, other: Sum): boolean {
  return one.a === other.a && one.b === other.b;
}

export function sumOfSlot(trees: SlotTrees, slot: number): Sum {
  return { a: trees.slotA(slot), b: trees.slotB(slot) };
}

/** The Merkle tree over the slots that both this node and a peer replicate. */
export class SharedSlots {
  /** Indexed by slot: 1 if both nodes are replicas of the slot. */
  readonly has: Uint8Array;
  readonly count: number;

  constructor(
    private readonly topology: Topology,
    private readonly peer: PeerId,
    private readonly trees: SlotTrees,
  ) {
    const theirs = topology.slotsOf(peer);
    this.has = topology.slotsWhere((slot) => topology.isReplica[slot] === 1 && theirs[slot] === 1);
    this.count = topology.samples.reduce((sum, { slot, count }) => sum + this.has[slot] * count, 0);
  }

  /** Whether the peer leads the slot's shard, in a cluster that has several. */
  isLedByPeer(slot: number): boolean {
    const { hasSteps, shards, firstLive } = this.topology;
    return hasSteps && shards > 1 && firstLive[slot] === this.peer;
  }

  root(): Sum {
    return this.sum(0, SLOTS);
  }

  branch(branch: number): Sum {
    return this.sum(branch * SLOTS_PER_BRANCH, (branch + 1) * SLOTS_PER_BRANCH);
  }

  slot(slot: number): Sum {
    return this.sum(slot, slot + 1);
  }

  private sum(from: number, end: number): Sum {
    return this.trees.sumOver(this.has, from, end);
  }
}

import type { Node } from '../../../cluster/node/index.js';
import type { Request } from '../../../cluster/replication/index.js';
import { SMALL_STEP_KEYS } from '../../settings/config/index.js';
import type { Routable } from './routable.js';

/**
 * Whether a plain request with `count` keys of one slot is *joint*: a sharded cluster sends it through the
 * slot's register, so that its keys are read or written at one moment. Otherwise replicas apply a write
 * record by record, and a quorum read asks for each key separately.
 *
 * A joint request falls back to a plain one if:
 * - no majority votes;
 * - it is a write that the slot's coordinator cannot lead (another leader would race with the coordinator's
 *   plain writes);
 * - it has more than 20,000 keys, or would propose more than 4 MB;
 * - it is a read-only script that reaches into another slot.
 *
 * Only the sending node makes a write fall back, because only it knows that no other attempt is in progress.
 */
export function isJoint(node: Node, request: Request, slot: number, count: number): boolean {
  const { topology } = node;
  if (request.serial || request.hold !== undefined || count < 2 || count > SMALL_STEP_KEYS) return false;
  if (topology.alone || topology.unsharded) return false;
  if (topology.sizeOf(slot) === 1 || topology.liveReplicas(slot) < topology.majorityOf(slot)) return false;
  return node.coordinator.aboveMajority(request, slot) === 0;
}

/** Makes the request joint, if it has several keys of one slot and `isJoint` allows it. */
export function promoteIfJoint(node: Node, request: Routable): void {
  const { keys } = request;
  if (keys.count > 1 && keys.inOneSlot && isJoint(node, request, keys.slot, keys.count))
    request.promote(true);
}

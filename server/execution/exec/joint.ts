import type { Node } from '../../../cluster/node/index.js';
import type { Coordinator, Request } from '../../../cluster/replication/index.js';
import type { Failure } from '../../../cluster/rpc/index.js';
import { SMALL_STEP_KEYS } from '../../settings/config/index.js';
import type { Routable } from './routable.js';

/**
 * Whether a sharded cluster takes a plain request of so many keys of one slot to the slot's register. Otherwise replicas apply a write record by
 * record, and a quorum read asks for each key by itself.
 *
 * A joint request runs as a plain one if no majority votes, if the slot's coordinator cannot lead a write (another leader would race with its
 * plain writes), if it has more than 20,000 keys or would propose more than 4 MB, or if a script that reads goes on to another slot. Only the
 * sender makes a write plain, because only the sender knows that no other try is under way.
 */
export function isJoint(node: Node, request: Request, slot: number, count: number): boolean {
  const { topology } = node;
  if (request.serial || request.hold !== undefined || count < 2 || count > SMALL_STEP_KEYS) return false;
  if (topology.alone || topology.unsharded) return false;
  if (topology.sizeOf(slot) === 1 || topology.liveReplicas(slot) < topology.majorityOf(slot)) return false;
  return node.coordinator.aboveMajority(request, slot) === 0;
}

/** Where the register cannot serve a joint read, each key gets a quorum read, which needs no leader and no votes. False: the failure stands. */
export function readsApart(coordinator: Coordinator, request: Routable, failure: Failure): boolean {
  if (request.isWrite || !goesOnPlainly(request, failure)) return false;
  coordinator.begin(request);
  return true;
}

/** The same for a joint write that was not applied. True: it is a plain one, and is to be routed again. */
export function writesApart(request: Routable, failure: Failure): boolean {
  return request.isWrite && failure.isNotApplied && goesOnPlainly(request, failure);
}

function goesOnPlainly(request: Routable, failure: Failure): boolean {
  if (!request.isJoint || failure.code === 'OVERLOADED') return false;
  request.isJoint = false;
  request.serial = false;
  request.deadline = 0;
  request.moved = undefined;
  request.step = undefined;
  return true;
}

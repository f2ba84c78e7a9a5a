// The errors with which a Paxos leader refuses an operation.
import { FailureEffect, RequestFailure } from '../rpc/index.js';

export const WRITE_TOO_LARGE_FAILURE = RequestFailure.of(
  'ERR the write is too large for a message between nodes: split it into smaller ones',
  FailureEffect.NothingApplied,
);
export const WRITE_LACKS_ROOM_FAILURE = RequestFailure.of(
  'OOM the disks have too little free space for a write of this size: split it, delete keys, or add disk space',
  FailureEffect.NothingApplied,
);

/** Whether an operation was refused for the size of its writes. Another leader would refuse it too. */
export function isWriteSizeFailure(failure: RequestFailure): boolean {
  return failure === WRITE_TOO_LARGE_FAILURE || failure === WRITE_LACKS_ROOM_FAILURE;
}

export const LEADER_DISK_FAILING_ERROR =
  'NOQUORUM the disk of the node that coordinates the key is full or failing: check the disks of the nodes';
export const LEADER_CANNOT_VOTE_ERROR =
  'NOQUORUM the node that coordinates the key cannot confirm writes at present: try again, and check whether a node is still refilling a new disk or has a disk or clock problem';
export const DAMAGED_RECORD_ERROR =
  "NOQUORUM the key's stored value is damaged on one node, and too few replicas with an intact copy answered: start any nodes that are down, and try again";
export const NO_LONGER_COORDINATOR_ERROR =
  'NOQUORUM the command reached a node that no longer coordinates its key: try again';

export function tooFewVotersError(answers: number, needed: number): string {
  return `NOQUORUM ${answers} of ${needed} needed replicas were able to confirm the command: check for nodes that are down, are still refilling a new disk, or have a disk or clock problem`;
}

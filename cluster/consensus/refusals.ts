// The errors with which a leader refuses an operation.
import { Effect, Failure } from '../rpc/index.js';

export const TOO_LARGE = Failure.of(
  'NOQUORUM the write is too large for a message between nodes: split it into smaller ones',
  Effect.NotApplied,
);
export const NO_VOTES = 'NOQUORUM the disk of the node that coordinates the key is full or failing';
export const NOT_VOTING =
  'NOQUORUM the node that coordinates the key cannot confirm writes at present: it may be recovering, or have a disk or clock problem';
export const DAMAGED =
  "NOQUORUM the key's stored value is damaged, and too few replicas with an intact copy answered";
export const NOT_REPLICA =
  'NOQUORUM the command reached a node that no longer coordinates its key: try again';

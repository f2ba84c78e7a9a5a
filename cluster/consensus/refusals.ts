// The errors with which a leader refuses an operation.
import { Effect, Failure } from '../rpc/index.js';

export const TOO_LARGE = Failure.of(
  'NOQUORUM what would be written at once is too large for a message between nodes',
  Effect.NotApplied,
);
export const NO_VOTES = "NOQUORUM this home replica's disk takes no votes";
export const NOT_VOTING = 'NOQUORUM this home replica may not vote now';
export const DAMAGED =
  "NOQUORUM the key's stored value is damaged, and too few other home replicas can tell of it";
export const NOT_REPLICA = 'NOQUORUM this node is no home replica of the key: no round can be led here';

// The errors with which the forwarder fails a request.
import { Effect, Failure } from './failure.js';
import type { CallFailure } from './peer-calls.js';

export const NO_REPLICA = Failure.of('NOQUORUM no replica of this key is reachable', Effect.NotApplied);
export const LEADERLESS = Failure.of(
  'NOQUORUM no reachable replica can coordinate this key: check the nodes for full disks and broken connections',
  Effect.NotApplied,
);
export const TOO_OLD = Failure.of(
  'NOQUORUM the request waited too long before this node could begin it (request-timeout had passed)',
  Effect.NotApplied,
);
export const NO_OWNER = Failure.of(
  'NOQUORUM no node accepted the command as its coordinator in time: a failover or a move of slots may be under way',
  Effect.NotApplied,
);
export const JOINT_REFUSED = Failure.of(
  'NOQUORUM the replicas cannot apply this multi-key write atomically at the moment',
  Effect.NotApplied,
);
export const OVERTAKEN = Failure.of(
  'NOQUORUM a later command of this connection may already have run, so running this one would break their order',
  Effect.NotApplied,
);

export const CALL_FAILURES: Readonly<Record<CallFailure, Failure>> = {
  'not-sent': Failure.of("NOQUORUM the key's coordinator is not reachable", Effect.NotApplied),
  crowded: Failure.of(
    "OVERLOADED try again, too much is queued for the key's coordinator",
    Effect.NotApplied,
  ),
  'too-long': Failure.of('ERR the request is longer than bus-max-frame-bytes', Effect.NotApplied),
  timeout: Failure.of("NOQUORUM the key's coordinator did not answer in time", Effect.InDoubt),
  'connection-lost': Failure.of("NOQUORUM the key's coordinator was lost before it answered", Effect.InDoubt),
  slow: Failure.of("NOQUORUM the key's coordinator is responding too slowly", Effect.NothingRead),
};

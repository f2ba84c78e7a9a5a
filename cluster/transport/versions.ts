/** The version of the bus protocol, that of 0.7.1. It stays: what comes later waits for a cluster level (`cluster/ring/cluster-level.ts`). */
export const PROTOCOL = 12;
/** Every release has this handshake. An older node goes through it, so that it can be told why it is refused. */
export const OLDEST_HANDSHAKE = 2;

/** Both nodes log it. */
export const TOO_OLD =
  'one of the two nodes is older than 0.7.1, the other newer: upgrade all nodes to 0.7.1 and then to 0.14.0 first, or stop all nodes and start them with the new version';

/** The length of a Redis Cluster node id, on which some clients and tools rely. */
const DIGITS = 40;

/**
 * Returns the node id as Redis commands show it: the 32 digits of the data folder and KV.NODES, padded with
 * zeros.
 */
export function redisId(nodeId: string): string {
  return nodeId.padEnd(DIGITS, '0');
}

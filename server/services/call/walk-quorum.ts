import { DEFAULT, parseLevel, writesThroughRegisters } from '../../../cluster/ring/index.js';
import type { Walks } from './keyspace.js';
import { masterWalks } from './master-walks.js';
import type { ServerCall } from './server-call.js';

/**
 * Returns the walks of the keyspace for this call. They fail if this node reaches too few replicas for the
 * call's read level. That is checked when the result is there, because a walk may have waited for a node
 * that has turned out to be unreachable.
 */
export function walksOf(call: ServerCall): Walks {
  const keyspace = call.client.isOnClusterPort ? masterWalks(call) : call.server.keyspace;
  const checked =
    <Result extends unknown[]>(done: (error: string | null, ...result: Result) => void, slot?: number) =>
    (error: string | null, ...result: Result): void =>
      done(error ?? refusalOf(call, slot), ...result);
  return {
    scan: (db, cursor, count, done, filter) => keyspace.scan(db, cursor, count, checked(done), filter),
    size: (db, done) => keyspace.size(db, checked(done)),
    slotSize: (db, slot, done) => keyspace.slotSize(db, slot, checked(done, slot)),
    slotKeys: (db, slot, count, done) => keyspace.slotKeys(db, slot, count, checked(done, slot)),
    randomKey: (db, done) => keyspace.randomKey(db, checked(done)),
  };
}

/**
 * Returns the error for a walk of one slot or of all, or null if enough replicas are up. No level needs more
 * than a majority. A cluster in Dynamo mode needs one replica, as does a READONLY client.
 */
function refusalOf({ server, client, whole }: ServerCall, onlySlot?: number): string | null {
  const topology = server.topology();
  if (topology === null || !writesThroughRegisters(topology)) return null;
  if (topology.peers.every((peer) => topology.alive[peer] === 1)) return null;
  if (client.acceptsStaleReads && whole.readLevel === DEFAULT) return null;
  const byDefault = parseLevel(server.settings.values.readQuorum)!;
  for (const { slot } of onlySlot === undefined ? topology.samples : [{ slot: onlySlot }]) {
    if (client.isOnClusterPort && !topology.unsharded && server.masters.own[slot] === 0) continue;
    const live = topology.liveReplicas(slot);
    if (live < topology.majorityOf(slot) && live < topology.needed(slot, whole.readLevel, byDefault))
      return `NOQUORUM only ${live} of ${topology.sizeOf(slot)} replicas can be reached, so the keys may be outdated: ask another node, or read at level ONE; nothing was read`;
  }
  return null;
}

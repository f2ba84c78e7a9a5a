import { membersToBe, type Topology } from '../../../cluster/ring/index.js';
import { ReplyWriter } from '../../protocol/resp/index.js';
import type { ClientState } from '../../services/client/index.js';

/**
 * Returns the client address of another live node that stays in the cluster, or null if there is none. The
 * random number `chance` (0 to 1) picks the node, so that clients spread out.
 */
export function otherNode({ peers, alive, members, ring }: Topology, chance: number): string | null {
  // Consider only the nodes that stay, because other nodes may be leaving at the same time.
  const staying = new Set(membersToBe(ring).map(({ name }) => name));
  const others = peers.filter((peer) => alive[peer] === 1 && staying.has(members[peer].name));
  const chosen = others[Math.floor(chance * others.length)];
  return chosen === undefined ? null : members[chosen].clientAddress;
}

/** The sequence number of the last MOVING message that this process has sent. */
let sequence = 0;

/**
 * Sends MOVING to a client that has enabled CLIENT MAINT_NOTIFICATIONS. Within `ms` the client connects
 * elsewhere, awaits its pending replies, and closes. Returns false if the client cannot be told, and so has
 * to be disconnected.
 *
 * `endpoint` must return an address that clients can reach. A node cannot see whether a client came through a
 * load balancer or a mapped port. Such a client may not reach other nodes directly, and node-redis replaces
 * its configured address with the one that it is sent.
 */
export function tellToMove(client: ClientState, endpoint: () => string | null, ms: number): boolean {
  const { movesTo, resp } = client;
  const address = movesTo === 'endpoint' ? endpoint() : null;
  if (resp !== 3 || (address === null && movesTo !== 'own')) return false;
  const writer = new ReplyWriter(3);
  writer.push(4);
  writer.bulk('MOVING');
  writer.integer(++sequence);
  writer.integer(Math.floor(ms / 1000));
  writer.bulk(address);
  client.push(writer.take());
  return true;
}

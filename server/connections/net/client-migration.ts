import { membersToBe, type Topology } from '../../../cluster/ring/index.js';
import type { ClientState } from '../client/index.js';
import { ReplyWriter } from '../resp/index.js';

/** Where clients of this node find another one that lives and stays, by chance (0 to 1) so that they spread; null: there is none. */
export function otherNode({ peers, alive, members, ring }: Topology, chance: number): string | null {
  // Several may be leaving at once.
  const staying = new Set(membersToBe(ring).map(({ name }) => name));
  const others = peers.filter((peer) => alive[peer] === 1 && staying.has(members[peer].name));
  const chosen = others[Math.floor(chance * others.length)];
  return chosen === undefined ? null : members[chosen].clientAddress;
}

/** Of the messages of one process. */
let sequence = 0;

/**
 * Tells a client that has asked for it (CLIENT MAINT_NOTIFICATIONS) to leave within the time: it connects elsewhere, waits for the replies to what it
 * has sent here, and closes. False: it stays, and has to be disconnected.
 *
 * `endpoint`: an address that clients of this network reach. A node cannot see whether a client has come through a load balancer or a mapped port.
 * One that has may not reach other nodes by their own addresses, and node-redis keeps what it is told in the place of its configured address.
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
  const bytes = writer.take();
  client.push(typeof bytes === 'string' ? bytes : bytes.join(''));
  return true;
}

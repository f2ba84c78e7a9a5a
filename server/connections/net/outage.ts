// What clients are told by a node that reaches too few others.
import { votingTrouble } from '../../../cluster/ring/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import type { ClientState } from '../client/index.js';
import { type ReplyWriter, toWire } from '../resp/index.js';

/** For this long after an outage has begun, other Sentinel ports may still name this node, ms. */
const FAILOVER_MS = 3000;

/** A client of a Sentinel asks for another node only when its connection ends. */
export function hasToMove(client: ClientState, { settings, availability }: ServerContext): boolean {
  if (settings.values.sentinelPort < 0 || client.via === 'process' || client.via === 'unixsocket')
    return false;
  return availability.isCutOff && !availability.serves(client);
}

/**
 * Handles a reply that may be due to an outage. During a failover the connection ends without it, as that to a dead
 * Redis does: libraries recover from this, and not from an error. Later the error is sent, with its cause.
 */
export function explainOutage(reply: ReplyWriter, client: ClientState, server: ServerContext): void {
  const line = reply.errorLine;
  if (line === undefined || !/^-(NOQUORUM|UNBLOCKED|NOREPLICAS) /.test(line)) return;
  if (hasToMove(client, server)) {
    client.closeAfterReply = true;
    if (server.availability.outageMs < FAILOVER_MS) client.replyMode = 'off';
  }
  const topology = server.topology();
  const trouble = topology !== null && line.startsWith('-NOQUORUM') ? votingTrouble(topology) : null;
  if (trouble === null) return;
  reply.take();
  // Programs look at the start of the line for its kind, and at its end for the outcome.
  reply.raw(line.replace(/(;[^;]*)?\r\n$/, (outcome) => ` (${toWire(trouble)})${outcome}`));
}

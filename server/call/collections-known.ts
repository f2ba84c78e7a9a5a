import type { Content } from '../../cluster/versions/index.js';
import {
  firstFieldExpiry,
  RECORDS_WITH_COLLECTIONS,
  RECORDS_WITH_FIELD_EXPIRY,
  RECORDS_WITH_PRODUCERS,
  RECORDS_WITH_STREAMS,
  STREAM,
} from '../../storage/records/index.js';
import { CommandError } from '../resp/index.js';
import type { ServerContext } from './server-call.js';
import { hasPeers } from './server-call.js';

const ALL_KNOWN = Number.POSITIVE_INFINITY;
/** What members know that do not say it. */
const AT_FIRST = 1;
/** Whoever speaks this version of the bus protocol knows `RECORDS_WITH_PRODUCERS`. */
const PRODUCERS_SINCE = 11;

/** So long the last answer holds, ms. */
const LOOK_EVERY_MS = 1000;
const lookedAt = new WeakMap<ServerContext, { readonly time: number; readonly known: number }>();

/** Why a collection may not be written: a member would take the record for a damaged one; null: all know what it holds. */
export function unknownToSome(
  server: ServerContext,
  content: Pick<Content, 'type' | 'payload'> | null,
): string | null {
  const known = knownToAll(server);
  if (known < RECORDS_WITH_COLLECTIONS) return notKnown('hashes, lists and sets');
  if (content?.type === STREAM && known < RECORDS_WITH_STREAMS) return notKnown('streams');
  const expires = content !== null && firstFieldExpiry(content) !== 0;
  return expires && known < RECORDS_WITH_FIELD_EXPIRY ? notKnown('fields of hashes that expire') : null;
}

/** Ends a command that would write something that not every member knows. */
export function refuseUnknown(server: ServerContext, records: number, what: string): void {
  if (knownToAll(server) < records) throw new CommandError(notKnown(what));
}

function notKnown(what: string): string {
  return `ERR a member of the cluster runs a version without ${what}, or has yet to say (see KV.NODES); nothing was applied`;
}

/** What every member knows of records: see `RECORDS`. One that was not heard of yet may know little, unless nobody hears it. */
export function knownToAll(server: ServerContext): number {
  if (!hasPeers(server)) return ALL_KNOWN;
  const now = server.nowMs();
  const last = lookedAt.get(server);
  if (last !== undefined && now >= last.time && now - last.time < LOOK_EVERY_MS) return last.known;
  const known = Math.min(
    ...server.memberViews().map(({ facts, state, protocol = 0 }) => {
      // Right after a start: a node serves a moment before it hears the first gossip.
      if (facts === undefined && protocol >= PRODUCERS_SINCE) return RECORDS_WITH_PRODUCERS;
      if (facts === undefined) return state === 'down' ? ALL_KNOWN : AT_FIRST;
      return facts.records ?? AT_FIRST;
    }),
  );
  // Who has yet to say may do so at once.
  if (known > AT_FIRST) lookedAt.set(server, { time: now, known });
  return known;
}

import { LAST_CURSOR } from '../../../storage/records/index.js';
import type { Walks } from './keyspace.js';
import type { ServerCall } from './server-call.js';

/** The bits of a safe integer above a position in the keyspace hold one of this many tags, or 0. */
const TAGS = 127;
/** Each start of a node begins this many tags further, so that it does not know the cursors of the last. */
const TAGS_PER_START = 55;
/** A new scan covers no slot that its node lost longer ago than this, in ms. */
const STALE_LIST_MS = 300_000;

/** Returns the walks of a client on `cluster-client-port`. They cover the slots of this master. */
export function masterWalks(call: ServerCall): Walks {
  const { keyspace, masters } = call.server;
  const slots = masters.own;
  return {
    scan(db, cursor, count, done, filter) {
      if (call.row.spec.name !== 'scan') return keyspace.scan(db, cursor, count, done, { ...filter, slots });
      const { tag, covered } = scopeOf(call, cursor);
      const tagged: typeof done = (error, next, items) =>
        done(error, next && tag * LAST_CURSOR + next, items);
      keyspace.scan(db, cursor % LAST_CURSOR, count, tagged, { ...filter, slots: covered });
    },
    size: (db, done) => keyspace.size(db, done, slots),
    randomKey: (db, done) => keyspace.randomKey(db, done, slots),
    slotSize: (db, slot, done) => (slots[slot] === 1 ? keyspace.slotSize(db, slot, done) : done(null, 0)),
    slotKeys: (db, slot, count, done) =>
      slots[slot] === 1 ? keyspace.slotKeys(db, slot, count, done) : done(null, []),
  };
}

/**
 * A scan also covers the slots that this node loses meanwhile, because the new master's scan may be past them.
 * So the cursor's tag tells how many losses there were at the start. An unknown tag, as from before a restart,
 * covers all slots: a scan may repeat a key, and must miss none.
 */
function scopeOf(
  { server, client }: ServerCall,
  cursor: number,
): { tag: number; covered: Uint8Array | undefined } {
  const { masters } = server;
  const now = server.preciseNow();
  // A program scans the masters of its list one after the other, and that list may be older than this scan.
  const listedAt = Math.max(client.knewSlotsAt, now - STALE_LIST_MS, masters.settledMs);
  const unnoticed = masters.lossesSince(listedAt);
  client.knewSlotsAt = now;
  const newest = masters.startNumber * TAGS_PER_START + masters.losses + TAGS;
  const tag = cursor === 0 ? 1 + ((newest - unnoticed) % TAGS) : Math.floor(cursor / LAST_CURSOR);
  const covered = tag === 0 ? undefined : masters.withLost((newest - (tag - 1)) % TAGS);
  return { tag: covered === undefined ? 0 : tag, covered };
}

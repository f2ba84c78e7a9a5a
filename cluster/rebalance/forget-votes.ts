import type { StorageEngine } from '../../storage/engine/index.js';
import { LOST, MEMORY_ROW } from '../consensus/index.js';
import { SEARCH_INDEXES, USERS } from '../facts/index.js';
import { FORGOTTEN_VOTES, RING_VOTES_ROW } from './ring-acceptor.js';

/**
 * Marks this node's votes on keys, the ring and the facts as incomplete, so that it recovers them at its next
 * start. The write is synced.
 */
export function forgetMemory(engine: StorageEngine, done: (error: Error | null) => void): void {
  const batch = engine.batch();
  batch.put(MEMORY_ROW, LOST);
  batch.put(RING_VOTES_ROW, FORGOTTEN_VOTES);
  for (const { caughtUpRow } of [USERS, SEARCH_INDEXES]) batch.del(caughtUpRow);
  batch.write(true, done);
}

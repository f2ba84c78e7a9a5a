import type { StorageEngine } from '../../storage/engine/index.js';
import { LOST, MEMORY_ROW } from '../consensus/index.js';
import { CAUGHT_UP_ROW } from '../facts/index.js';
import { FORGOTTEN_VOTES, RING_VOTES_ROW } from './ring-acceptor.js';

/**
 * Marks this node's votes on keys, the ring and the users as incomplete, so that it recovers them at its next
 * start. The write is synced.
 */
export function forgetMemory(engine: StorageEngine, done: (error: Error | null) => void): void {
  const batch = engine.batch();
  batch.put(MEMORY_ROW, LOST);
  batch.put(RING_VOTES_ROW, FORGOTTEN_VOTES);
  batch.del(CAUGHT_UP_ROW);
  batch.write(true, done);
}

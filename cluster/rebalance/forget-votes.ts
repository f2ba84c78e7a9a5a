import type { StorageEngine } from '../../storage/engine/index.js';
import { LOST, MEMORY_ROW } from '../consensus/index.js';
import { CAUGHT_UP_ROW } from '../facts/index.js';
import { FORGOTTEN_VOTES, RING_VOTES_ROW } from './ring-acceptor.js';

/** This node no longer remembers all its votes, on keys, the ring and the users: it is to find that at its next start. Synced. */
export function forgetMemory(engine: StorageEngine, done: (error: Error | null) => void): void {
  const batch = engine.batch();
  batch.put(MEMORY_ROW, LOST);
  batch.put(RING_VOTES_ROW, FORGOTTEN_VOTES);
  batch.del(CAUGHT_UP_ROW);
  batch.write(true, done);
}

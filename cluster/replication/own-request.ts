import { DEFAULT } from '../ring/index.js';
import type { Request } from './operation.js';
import { RequestKeys, type StoredKey } from './request-keys.js';

/**
 * Builds a request that the node makes for itself, without a client. Unless `fields` says otherwise, it is a
 * plain write at the default levels.
 */
export function ownRequest(
  stored: readonly StoredKey[],
  fields: Pick<Request, 'now' | 'run' | 'finish'> & Partial<Request>,
): Request {
  const keys = new RequestKeys();
  for (const { db, slot, key } of stored) keys.add(db, slot, key);
  return { keys, isWrite: true, serial: false, readLevel: DEFAULT, writeLevel: DEFAULT, ...fields };
}

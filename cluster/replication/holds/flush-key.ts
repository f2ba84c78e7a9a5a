import { INTERNAL_DB } from '../../../storage/records/index.js';
import { ONLY_SHARD, tagOf } from '../../ring/index.js';
import type { StoredKey } from '../request-keys.js';

/**
 * The internal key that stands for all keys in a request that flushes, walks or searches. The request is
 * routed, locked and confirmed by this key, as any other is by its own.
 */
export const FLUSH_KEY: StoredKey = { db: INTERNAL_DB, slot: ONLY_SHARD, key: `${tagOf(ONLY_SHARD)}flush` };

export function isFlushKey({ db, key }: Pick<StoredKey, 'db' | 'key'>): boolean {
  return db === INTERNAL_DB && key === FLUSH_KEY.key;
}

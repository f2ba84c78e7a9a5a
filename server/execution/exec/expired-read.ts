import { hasLargeValue } from '../../../cluster/replication/index.js';
import {
  hasExpired,
  haveFieldsExpired,
  type KeyRecord,
  SingleRecord,
  TOMBSTONE,
} from '../../../storage/values/index.js';
import type { ServerCall } from '../../services/call/index.js';

/**
 * Whether the reply to a read of this record would rest on an expiry. In an unsharded cluster only the leader
 * may give such a reply, because a step that began before the expiry may be extending the key's life, and
 * the other replicas know nothing of it yet.
 *
 * The exception is a long reply from a large hash with expired fields, which a step cannot send in slices.
 */
export function restsOnExpiry({ row, argv, now }: ServerCall, record: KeyRecord | null): boolean {
  if (record === null) return false;
  if (record instanceof SingleRecord) return hasExpired(record, now) || haveFieldsExpired(record, now);
  const { siblings } = record;
  if (siblings.every((version) => version.type === TOMBSTONE || hasExpired(version, now)))
    return siblings.some((version) => hasExpired(version, now));
  if (hasLargeValue(record) && row.mayReplyAtLength(argv)) return false;
  return siblings.some((version) => haveFieldsExpired(version, now));
}

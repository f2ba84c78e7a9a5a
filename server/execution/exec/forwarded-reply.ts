import { Refusal } from '../../protocol/resp/index.js';
import { requestBytes } from '../../settings/config/index.js';
import type { KeyAccess } from './key-access.js';
import { hasChunks } from './long-value.js';
import { NEEDS_MEMORY } from './working-set.js';

/** A replica declines no forwarded reply within this share of one request's memory limit. Tests lower it. */
export const FORWARDED_REPLY = { share: 1 / 32 };
/** A value is copied for a read only if the reply has at least this share of it. */
const WORTH_COPYING = 1 / 8;

/**
 * On a replica, throws a `Refusal` if the reply to a forwarded plain read is so long that the client's node
 * should copy the value instead (see `ForwardedRead.answered`). A copy takes little memory on both nodes.
 */
export function declineIfLong(
  { server, row, keys, serial }: KeyAccess,
  bytes: number,
  valueBytes: number,
): void {
  if (serial || !row.readsParts || keys.count !== 1 || bytes <= valueBytes * WORTH_COPYING) return;
  // An older node would pass the refusal on to its client.
  if (bytes <= requestBytes(server.settings.values) * FORWARDED_REPLY.share || !hasChunks(server)) return;
  throw new Refusal(`${NEEDS_MEMORY} ${Math.ceil(bytes)} bytes of memory: send the read to a replica`);
}

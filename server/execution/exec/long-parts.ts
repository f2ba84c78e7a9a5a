import { Refusal } from '../../protocol/resp/index.js';
import { requestBytes } from '../../settings/config/index.js';
import type { CommandFrame } from './command-frame.js';
import { hasChunks } from './large-values.js';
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
  call: CommandFrame & { readonly serial: boolean },
  replyBytes: number,
  valueBytes: number,
): void {
  const { server, row, keys } = call;
  if (call.isWrite || call.serial || !row.readsParts || keys.count !== 1) return;
  const most = Math.max(
    requestBytes(server.settings.values) * FORWARDED_REPLY.share,
    valueBytes * WORTH_COPYING,
  );
  // An older node would pass the refusal on to its client.
  if (replyBytes <= most || !hasChunks(server)) return;
  throw new Refusal(`${NEEDS_MEMORY} ${Math.ceil(replyBytes)} bytes of memory: send the read to a replica`);
}

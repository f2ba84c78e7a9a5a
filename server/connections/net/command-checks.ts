import { denialOf } from '../../commands/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { denialLine } from '../../services/acl/index.js';
import { LOADING_FILES, NO_REPLICAS, type ServerContext } from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import type { CommandRow } from '../../services/table/index.js';
import { isOutOfMemory, lacksReplicas } from './write-checks.js';

/** Returns the error line if the client may not run this command in its current state, and otherwise null. */
export function objectionTo(
  row: CommandRow,
  argv: readonly string[],
  client: ClientState,
  server: ServerContext,
): string | null {
  if (client.isLoader) return null;
  if (!client.authenticated && !row.noAuth) return Errors.noAuth;
  if (row.noMulti && client.transaction.active) return Errors.notInMulti;
  const { user } = client;
  const denial = user.rights.isAll ? null : denialOf(user, row, argv, server.table);
  // Inside MULTI, a denied SORT pattern is reported only at EXEC.
  if (denial !== null && (denial.reason !== 'pattern' || !client.transaction.active))
    return denialLine(denial, user.name);
  // Check memory here only for a command that is being queued. Other commands are checked when they start.
  if (client.transaction.takes(row) && isOutOfMemory({ row, argv }, client, server))
    return Errors.outOfMemory;
  if (client.subscribed && client.resp === 2 && !row.subscribes && !row.spec.whileSubscribed)
    return Errors.onlySubscribed(row.spec.name);
  if (server.origin.isLoading && !row.spec.flags.includes('loading')) return LOADING_FILES;
  if (lacksReplicas({ row, argv }, client, server)) return NO_REPLICAS;
  const { long } = server.scripts;
  return long.refuses(client) && !row.spec.flags.includes('allow_busy') ? long.busyLine : null;
}

/**
 * Whether the command is really a line of an HTTP request. A web page can make a browser send HTTP to any
 * port, so, as in Redis, commands hidden in the body must not run.
 */
export function isWebBrowser(command: string): boolean {
  return /^(post|host:)$/i.test(command);
}

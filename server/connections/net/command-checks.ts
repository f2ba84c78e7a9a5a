import { denialOf } from '../../commands/index.js';
import { LOADING_FILES, NO_REPLICAS, type ServerContext } from '../../execution/call/index.js';
import type { CommandRow } from '../../execution/table/index.js';
import { denialLine } from '../../settings/acl/index.js';
import type { ClientState } from '../client/index.js';
import { Errors } from '../resp/index.js';
import { isOutOfMemory, lacksReplicas } from './write-checks.js';

/** They answer with messages, which CLIENT REPLY does not turn off. */
export const SUBSCRIBING: ReadonlySet<string> = new Set([
  ...['subscribe', 'psubscribe', 'ssubscribe'],
  ...['unsubscribe', 'punsubscribe', 'sunsubscribe'],
]);
/** What a connection that is subscribed may still do while it speaks RESP2. */
const ALLOWED_SUBSCRIBED = new Set([...SUBSCRIBING, 'ping', 'quit', 'reset']);

/** The error line for a command that the client may not send in its present state; null: it may. */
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
  // SORT's own error waits for EXEC.
  if (denial !== null && (denial.reason !== 'pattern' || !client.transaction.active))
    return denialLine(denial, user.name);
  // A command that is not queued is judged in its turn.
  if (client.transaction.takes(row) && isOutOfMemory({ row, argv }, client, server))
    return Errors.outOfMemory;
  if (client.subscribed && client.resp === 2 && !ALLOWED_SUBSCRIBED.has(row.spec.name))
    return Errors.onlySubscribed(row.spec.name);
  if (server.origin.isLoading && !row.spec.flags.includes('loading')) return LOADING_FILES;
  if (lacksReplicas({ row, argv }, client, server)) return NO_REPLICAS;
  const { long } = server.scripts;
  return long.refuses(client) && !row.spec.flags.includes('allow_busy') ? long.busyLine : null;
}

/** A web page can make a browser send HTTP to any port: what it can smuggle into the body must not run. As Redis does. */
export function isWebBrowser(command: string): boolean {
  return /^(post|host:)$/i.test(command);
}

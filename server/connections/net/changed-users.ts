import { isLoopback } from '../../../cluster/transport/index.js';
import { refuseByRights } from '../../commands/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import { newUser, type User, type UserChanges } from '../../settings/acl/index.js';
import { type ClientState, Kind } from '../client/index.js';
import type { Session } from './session.js';

export const PROTECTED =
  'DENIED The default user has no password, so only connections from this machine are accepted. Set requirepass, or protected-mode no';

/**
 * Redis's protected mode. A node does not start like that, but ACL SETUSER, here or on another node, may open the default user later. `host`: the
 * client's.
 */
export function isKeptOut({ users, settings }: ServerContext, host: string | undefined): boolean {
  if (host === undefined || !users.default.isOpen || !settings.values.protectedMode) return false;
  return !isLoopback(host.replace(/^::ffff:/, ''));
}

/** Holds a connection to its user as that is from here on, whatever has changed it. */
export function follow(session: Session, changes: UserChanges, server: ServerContext): void {
  const { client } = session;
  const user = changes.get(client.user.name);
  if (user === undefined) return;
  client.user = user ?? newUser(client.user.name, { table: null, allChannels: false });
  if (user === null || !maySubscribe(user, client)) {
    client.closeAfterReply = true;
    if (client.userChanges === 0) client.kill();
    return;
  }
  // As in Redis: once nobody needs a password, a client that came without one need not connect again.
  if (user.name === 'default' && user.isOpen && !isKeptOut(server, hostOf(client)))
    client.authenticated = true;
  const { blockedCall } = session;
  const error = blockedCall && refuseByRights(server, client, blockedCall.row, blockedCall.argv);
  if (error) client.blocked?.end({ error });
}

/** The connections of these users have to log in again. Those that get data without asking are closed. */
export function logOut({ clients, stats }: ServerContext, names: ReadonlySet<string>): void {
  for (const client of clients.values()) {
    if (!names.has(client.user.name)) continue;
    client.authenticated = false;
    const isFed = client.subscribed || client.blocked !== null || client.tracking !== null;
    if (isFed || stats.monitors.has(client)) client.kill();
  }
}

function hostOf({ address, via }: ClientState): string | undefined {
  return via === 'unixsocket' ? undefined : address.replace(/^\[|\]?:\d+$/g, '');
}

function maySubscribe({ rights }: User, { subscriptions }: ClientState): boolean {
  return [Kind.Channel, Kind.Pattern, Kind.ShardChannel].every((kind) =>
    [...(subscriptions?.of(kind) ?? [])].every((name) => rights.allowsChannel(name, kind === Kind.Pattern)),
  );
}

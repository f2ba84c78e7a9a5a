import type { ServerCall } from '../../execution/call/index.js';
import { logDenial } from '../acl/checks.js';

export const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';

/** Lets the client in when it is right, at the user's levels. */
export function authenticate({ argv, client, server }: ServerCall, name: string, password: string): boolean {
  const user = server.users.all.get(name);
  if (user?.admits(password)) {
    client.become(user, true);
    return true;
  }
  logDenial(server, client, { reason: 'auth', object: argv[0] }, undefined, name);
  return false;
}

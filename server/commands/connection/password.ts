import { createHash, timingSafeEqual } from 'node:crypto';
import { DEFAULT } from '../../../cluster/ring/index.js';
import type { ServerCall, ServerContext } from '../../call/index.js';
import type { User } from '../../config/index.js';
import { toWire } from '../../resp/index.js';

export const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';

/** `name` as commands carry it. */
export function isUser({ settings }: ServerContext, name: string): boolean {
  return name === 'default' || settings.values.user.some((user) => toWire(user.name) === name);
}

/** Tells nothing by its time: digests have one length whatever was sent. */
function samePassword(given: string, { password, isHashed }: Pick<User, 'password' | 'isHashed'>): boolean {
  return timingSafeEqual(digest(given), isHashed ? Buffer.from(password, 'hex') : digest(toWire(password)));
}

function digest(bytes: string): Buffer {
  return createHash('sha256').update(bytes, 'latin1').digest();
}

/**
 * Lets the client in when it is right, at the user's levels; without a password configured any is for the default user, as Redis has it for a
 * `nopass` user.
 */
export function authenticate({ client, server }: ServerCall, name: string, password: string): boolean {
  const { requirepass, user: users } = server.settings.values;
  const user: Omit<User, 'name'> | undefined =
    name === 'default'
      ? { password: requirepass, read: DEFAULT, write: DEFAULT }
      : users.find((one) => toWire(one.name) === name);
  if (user === undefined) return false;
  const isOpen = user.password === '' && name === 'default';
  if (!isOpen && !samePassword(password, user)) return false;
  client.user = name;
  client.readLevel = user.read;
  client.writeLevel = user.write;
  client.authenticated = true;
  return true;
}

import { DEFAULT, type Level, levelName, parseLevel } from '../../cluster/ring/levels.js';
import { printWords, wordsOf } from './words.js';

/** Somebody besides the default user; the levels are those a connection begins with. */
export interface User {
  readonly name: string;
  readonly password: string;
  /** `password` is the SHA-256 of it, in hex. */
  readonly isHashed?: true;
  readonly read: Level;
  readonly write: Level;
}

/** Stands between two users. */
export const BETWEEN = ';';

export const USERS_ALLOWED =
  'a name and a password, then if need be read and write, each with a level, such as: reports s3cret read one; or a user of Redis with all rights, such as: reports on >s3cret ~* +@all; a lone ; between two users; default is the user of requirepass';
/** What stands behind a name in Redis's `user` lines, whose passwords come later. */
const REDIS_SWITCHES = new Set(['on', 'off']);
/** What a user of Redis needs in order to have all rights. */
const ALL_RIGHTS = [/^on$/i, /^(~\*|allkeys)$/i, /^(\+@all|allcommands)$/i];
/** Rights to what RingKV does not have. */
const OTHER_RIGHTS = /^(&\*|(all|reset)channels|alldbs|(skip-)?sanitize-payload)$/i;

/** undefined when the text is no table of users, or names one twice. */
export function parseUsers(text: string): readonly User[] | undefined {
  const words = wordsOf(text);
  if (words === undefined) return undefined;
  const users: User[] = [];
  for (const part of partsOf(words)) {
    const user = parseUser(part) ?? parseRedisUser(part);
    if (user === undefined || users.some(({ name }) => name === user.name)) return undefined;
    users.push(user);
  }
  return users;
}

function partsOf(words: readonly string[]): string[][] {
  const parts: string[][] = [[]];
  for (const word of words) {
    if (word === BETWEEN) parts.push([]);
    else parts.at(-1)!.push(word);
  }
  return parts.filter((part) => part.length > 0);
}

function parseUser([name, password, ...rest]: readonly string[]): User | undefined {
  if (password === undefined || name === 'default' || REDIS_SWITCHES.has(password)) return undefined;
  const levels = { read: DEFAULT, write: DEFAULT };
  for (let i = 0; i < rest.length; i += 2) {
    const side = rest[i].toLowerCase();
    const level = parseLevel(rest[i + 1] ?? '');
    if ((side !== 'read' && side !== 'write') || level === undefined) return undefined;
    levels[side] = level;
  }
  return { name, password, ...levels };
}

function parseRedisUser([name, ...rules]: readonly string[]): User | undefined {
  const password = passwordRule(rules);
  if (name === 'default' || password === undefined) return undefined;
  const user = { name, password: password.slice(1), read: DEFAULT, write: DEFAULT };
  if (password.startsWith('>')) return user;
  return /^#[0-9a-f]{64}$/.test(password) ? { ...user, isHashed: true } : undefined;
}

/** The one rule of a Redis user with all rights that is no right. undefined: it has limits, or several passwords. */
export function passwordRule(rules: readonly string[]): string | undefined {
  const counted = rules.filter((rule) => !OTHER_RIGHTS.test(rule));
  const left = counted.filter((rule) => !ALL_RIGHTS.some((right) => right.test(rule)));
  const hasAll = ALL_RIGHTS.every((right) => counted.some((rule) => right.test(rule)));
  return hasAll && left.length === 1 ? left[0] : undefined;
}

export function printUsers(users: readonly User[]): string {
  const side = (name: string, level: Level): string[] => (level === DEFAULT ? [] : [name, levelName(level)]);
  const words = users.flatMap(({ name, password, isHashed, read, write }) => [
    BETWEEN,
    name,
    ...(isHashed ? ['on', `#${password}`, '~*', '+@all'] : [password]),
    ...side('read', read),
    ...side('write', write),
  ]);
  return printWords(words.slice(1));
}

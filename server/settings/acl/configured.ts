import { fromWire, toWire } from '../../connections/resp/index.js';
import type { CommandTable } from '../../execution/table/index.js';
import { printUsers, SettingError, type Settings, shownName, type UserLine } from '../config/index.js';
import { readAclFile } from './acl-file.js';
import { hasBlanks, type RuleContext } from './selector-rules.js';
import { hashOf, OPEN_DEFAULT, User } from './user.js';
import { newUser, withRules } from './user-rules.js';
import { type UserChanges, Users } from './users.js';

export function ruleContext({ values }: Settings, table: CommandTable | null): RuleContext {
  return { table, allChannels: values.aclPubsubDefault === 'allchannels' };
}

/**
 * The users that a node starts with. From here on CONFIG SET refuses `user` lines with wrong rules. Throws
 * SettingError.
 */
export function usersOf(settings: Settings, table: CommandTable): Users {
  settings.onSet(['user'], () => void usersOfLines(settings, table));
  return new Users(configuredUsers(settings, table));
}

/**
 * The users of `requirepass`, and of the `user` lines or of `aclfile`; `default` is among them. Throws
 * SettingError.
 */
export function configuredUsers(settings: Settings, table: CommandTable): User[] {
  const { aclfile, requirepass } = settings.values;
  const users =
    aclfile === '' ? usersOfLines(settings, table) : readAclFile(settings, ruleContext(settings, table));
  if (typeof users === 'string') throw new SettingError(fromWire(users) ?? users);
  const given = users.find(({ name }) => name === 'default') ?? OPEN_DEFAULT;
  // Redis would let `nopass` undo `requirepass` without a word.
  const byDefault = given.login.takesAnyPassword ? withPassword(given, requirepass) : given;
  return [byDefault, ...users.filter((user) => user !== given)];
}

/** Throws SettingError. */
export function usersOfLines(settings: Settings, table: CommandTable | null): User[] {
  return settings.values.user.flatMap((line) => {
    const user = userOfLine(line, settings, table);
    if (user instanceof User) return user;
    // Nobody comes in as a user that is off, whatever commands of modules its line names.
    if (line.name !== 'default' && line.rules[0] === 'off' && !line.rules.includes('on')) return [];
    throw new SettingError(`user ${shownName(line.name)} is wrong: ${user}`);
  });
}

function userOfLine(line: UserLine, settings: Settings, table: CommandTable | null): User | string {
  const name = toWire(line.name);
  if (!line.hasAllRights && hasBlanks(name)) return 'a user name may not contain a space';
  const context = ruleContext(settings, table);
  const allChannels = context.allChannels || (line.hasAllRights && settings.isDefault('acl-pubsub-default'));
  const rules = line.rules.map(toWire);
  const user = withRules(
    newUser(name, context),
    allChannels && line.hasAllRights ? ['&*', ...rules] : rules,
    context,
  );
  return user instanceof User ? user : user.reason;
}

/** The default user after `requirepass` was set to this. */
export function withPassword({ name, login, rights }: User, requirepass: string): User {
  const passwords = requirepass === '' ? [] : [hashOf(toWire(requirepass))];
  return new User(name, { ...login, passwords, takesAnyPassword: requirepass === '' }, rights);
}

/** The changes that leave these users, and `default`. */
export function replacing(present: ReadonlyMap<string, User>, users: readonly User[]): UserChanges {
  const changes = new Map<string, User | null>();
  for (const name of present.keys()) if (name !== 'default') changes.set(name, null);
  for (const user of users) changes.set(user.name, user);
  return changes;
}

/**
 * Makes `requirepass` and `user` tell the users as they are, for CONFIG GET and CONFIG REWRITE. A line that
 * still holds stays as it was written. False: some user cannot be written as a line.
 */
export function showInSettings(users: Users, settings: Settings): boolean {
  const { values } = settings;
  const { passwords } = users.default.login;
  if (values.requirepass !== '' && !passwords.includes(hashOf(toWire(values.requirepass))))
    settings.adopt('requirepass', '');
  if (values.aclfile !== '') return true;
  const left = new Map(users.sorted().map((user) => [user.name, user]));
  if (users.default.text === withPassword(OPEN_DEFAULT, values.requirepass).text) left.delete('default');
  const kept = values.user.filter((line) => {
    const user = userOfLine(line, settings, null);
    return user instanceof User && left.get(user.name)?.text === user.text && left.delete(user.name);
  });
  const added = [...left.values()].map(lineOf);
  const text = printUsers([...kept, ...added.filter((line) => line !== undefined)]);
  const isTaken = text === settings.print('user') || settings.adopt('user', text);
  return isTaken && !added.includes(undefined);
}

/** undefined: it is not text in UTF-8, or its name is what stands between two users. */
function lineOf(user: User): UserLine | undefined {
  const [name, rules] = [fromWire(user.name), fromWire(user.text)?.split(' ')];
  if (name === undefined || rules === undefined || name === ';') return undefined;
  return { name, words: rules, rules, hasAllRights: false };
}

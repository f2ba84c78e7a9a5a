import { User, userFrom } from '../../settings/acl/index.js';

/** Deleted users that no config file is known to define are remembered up to this number. The oldest go. */
const MOST_DELETED = 1000;
/** So many nodes' definitions are remembered for each user. The oldest go. */
const MOST_FILES = 8;

/**
 * A user that a command has made, changed or deleted. It hides the user of that name in every node's config.
 */
export interface StoredUser {
  readonly name: string;
  /** `User.text`; null: deleted. */
  readonly rules: string | null;
  /**
   * The number of the change that made it; 0: a config did. A user that is deleted and made again is another
   * one.
   */
  readonly born: number;
  /**
   * What nodes' configs said of it when they changed it; null: nothing. A config that comes to say the same
   * is no news.
   */
  readonly files: readonly (readonly [nodeId: string, rules: string | null])[];
}

/** The text of the cluster's shared fact, parsed. Passwords are hashed. */
export class StoredUsers {
  private changes: number;
  /** The one that was changed last comes last. */
  readonly byName: Map<string, StoredUser>;

  constructor(text: string) {
    const { changes, users }: { changes: number; users: readonly StoredUser[] } =
      text === '' ? { changes: 0, users: [] } : JSON.parse(text);
    this.changes = changes;
    this.byName = new Map(users.map((user) => [user.name, user]));
  }

  get text(): string {
    const users = [...this.byName.values()];
    const deleted = users.filter(
      ({ rules, born, files }) => rules === null && born > 0 && files.every(([, file]) => file === null),
    );
    const forgotten = new Set(deleted.slice(0, -MOST_DELETED));
    return JSON.stringify({ changes: this.changes, users: users.filter((user) => !forgotten.has(user)) });
  }

  /** A node's file has come to say this of the user. */
  noteFile(name: string, nodeId: string, rules: string | null): void {
    const user = this.byName.get(name);
    if (user === undefined) return;
    const files = [...user.files.filter(([id]) => id !== nodeId), [nodeId, rules] as const];
    this.byName.set(name, { ...user, files: files.slice(-MOST_FILES) });
  }

  /** `isNew`: no user has the name. */
  put(name: string, user: User | null, isNew: boolean, files: StoredUser['files']): void {
    this.changes++;
    const born = isNew ? this.changes : (this.byName.get(name)?.born ?? 0);
    this.byName.delete(name);
    this.byName.set(name, { name, rules: user?.text ?? null, born, files: files.slice(-MOST_FILES) });
  }
}

/** An edit of a user in a config, as `User.text`; null: the config does not have it. */
export interface FileEdit {
  readonly before: string | null;
  readonly after: string | null;
}

/**
 * What an edit of a config makes of a stored user; undefined: it stays. A new password alone gives back no
 * right that a command has taken. Removing `requirepass` does not open a default user that commands have set
 * up.
 */
export function editedUser(stored: StoredUser, { before, after }: FileEdit): User | null | undefined {
  const { name, rules, files } = stored;
  if (files.some(([, file]) => file === after)) return undefined;
  if (after === null) return null;
  const edited = userFrom(name, after);
  if (name === 'default' && edited.isOpen && edited.rights.isAll) return undefined;
  if (before === null || rules === null) return edited;
  const withNewPasswords = (text: string): User => {
    const { login, rights } = userFrom(name, text);
    const { passwords, takesAnyPassword } = edited.login;
    return new User(name, { ...login, passwords, takesAnyPassword }, rights);
  };
  return withNewPasswords(before).text === after ? withNewPasswords(rules) : edited;
}

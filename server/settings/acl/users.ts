import { OPEN_DEFAULT, type User } from './user.js';

/** By name: the user as it is to be, or null if it is deleted. */
export type UserChanges = ReadonlyMap<string, User | null>;

/**
 * Works out changes from the users as they are, or gives an error line. It changes nothing itself, and may be
 * called again.
 */
export type UserEdit = (users: ReadonlyMap<string, User>) => UserChanges | string;

/** Gets an error line, or null and the nodes that have yet to confirm the change. */
export type ChangeDone = (error: string | null, unconfirmed: readonly string[]) => void;

/** ACL SETUSER or DELUSER; ACL LOAD; CONFIG SET. */
export type ChangeSource = 'command' | 'file' | 'setting';

/** Decides on changes and keeps them. */
export interface UserStore {
  /**
   * Calls `Users.apply` with what is decided, and then `done`. The last call of `edit` is the one that
   * counts.
   */
  change(edit: UserEdit, done: ChangeDone, source: ChangeSource): void;
  /** The users have been written to this node's config or ACL file. */
  saved(): void;
}

/** The users that a node knows. There is always one named `default`. */
export class Users {
  private readonly byName = new Map<string, User>([['default', OPEN_DEFAULT]]);
  private readonly listeners: ((changes: UserChanges) => void)[] = [];

  /** Until another is put here, changes stay in this node's memory. */
  store: UserStore = {
    change: (edit, done) => {
      const changes = edit(this.byName);
      if (typeof changes === 'string') return done(changes, []);
      this.apply(changes);
      done(null, []);
    },
    saved: () => {},
  };

  /** `configured`: those of the settings and of the ACL file. */
  constructor(readonly configured: readonly User[]) {
    for (const user of configured) this.byName.set(user.name, user);
  }

  get all(): ReadonlyMap<string, User> {
    return this.byName;
  }

  /** The user that a new connection is. */
  get default(): User {
    return this.byName.get('default')!;
  }

  /** In the order of their names. */
  sorted(): User[] {
    return [...this.byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** The one way for commands to change users. `done` is called now or later. */
  change(edit: UserEdit, done: ChangeDone, source: ChangeSource): void {
    this.store.change(edit, done, source);
  }

  /**
   * For the store: puts changes into force, wherever they were made. Listeners hear only of users that
   * differ.
   */
  apply(changes: UserChanges): void {
    const made = new Map<string, User | null>();
    for (const [name, wanted] of changes) {
      const user = wanted ?? (name === 'default' ? OPEN_DEFAULT : null);
      if (user?.text === this.byName.get(name)?.text) continue;
      if (user === null) this.byName.delete(name);
      else this.byName.set(name, user);
      made.set(name, user);
    }
    if (made.size > 0) for (const listener of this.listeners) listener(made);
  }

  onChange(listener: (changes: UserChanges) => void): void {
    this.listeners.push(listener);
  }
}

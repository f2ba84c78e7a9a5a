import type { Log } from '../../../cluster/environment.js';
import type { VotedFact } from '../../../cluster/facts/index.js';
import type { RecordStore } from '../../../storage/records/index.js';
import {
  type ChangeDone,
  type ChangeSource,
  type User,
  type UserEdit,
  type UserStore,
  type Users,
  userFrom,
} from '../../settings/acl/index.js';
import { KnownConfig, type SavedConfig } from './known-config.js';
import { editedUser, StoredUsers } from './stored-users.js';

/** Edits of the config that the cluster could not take are offered again after this time, ms. */
const OFFER_AGAIN_MS = 1000;

export interface UsersWorld {
  readonly fact: VotedFact;
  readonly store: RecordStore;
  readonly nodeId: () => string;
  readonly log: Log;
  readonly saved: SavedConfig | undefined;
  /** The clients that have waited for the users may go on. */
  readonly resume: () => void;
  /** These users' connections were let in by passwords that the cluster had replaced. */
  readonly outdated: (names: ReadonlySet<string>) => void;
}

/**
 * Keeps a node's users current: those of its own config, hidden by the users that commands have changed
 * anywhere in the cluster. An edit of the config counts here at once, and on the other nodes as soon as a
 * majority can be asked. docs/security.md has the rules.
 */
export class ClusterUsers implements UserStore {
  /** Those of the config, as CONFIG SET has left them. */
  private readonly configured: Map<string, User>;
  private readonly known: KnownConfig;
  private stored = new StoredUsers('');
  private nextOfferMs = 0;

  constructor(
    private readonly users: Users,
    private readonly world: UsersWorld,
  ) {
    this.configured = new Map(users.configured.map((user) => [user.name, user]));
    this.known = new KnownConfig(world.store, world.saved, users.configured);
    users.store = this;
    world.fact.listen({ changed: () => this.refresh(), arrived: world.resume });
    this.refresh();
  }

  change(edit: UserEdit, done: ChangeDone, source: ChangeSource): void {
    if (source === 'setting') this.configure(edit, done);
    else this.vote(edit, done, source === 'file');
  }

  /**
   * Other nodes may read the same file. They must not take what was saved for an edit, which would undo later
   * changes.
   */
  saved(): void {
    const { fact, log } = this.world;
    this.known.holds(this.users.all.values());
    const saved = [...this.stored.byName.values()];
    if (saved.length === 0) return;
    fact.change(
      (text) => {
        const stored = new StoredUsers(text);
        for (const { name, rules } of saved) stored.noteFile(name, this.world.nodeId(), rules);
        return { text: stored.text, result: undefined };
      },
      ({ failure }) => {
        if (failure !== null)
          log.warn(
            { failure },
            'the ACL users were saved to the file, but the save could not be recorded in the cluster: a node that reads the same file may mistake it for a manual edit, and undo later ACL changes. Repeat the ACL SAVE or CONFIG REWRITE once a majority of the nodes is reachable',
          );
      },
    );
  }

  /** A part of the node. */
  tick(_: number, elapsedMs: number): void {
    const { fact, log } = this.world;
    if (this.known.edits.size === 0 || elapsedMs < this.nextOfferMs || !fact.isCompared) return;
    const names = [...this.known.edits.keys()];
    if (!names.some((name) => this.stored.byName.has(name))) return this.known.settle(names);
    this.nextOfferMs = Number.POSITIVE_INFINITY;
    fact.change(
      (text) => {
        const stored = new StoredUsers(text);
        const taken = this.takeEdits(stored);
        const ignored = names.filter((name) => stored.byName.has(name) && !taken.includes(name));
        return { text: stored.text, result: { taken, ignored } };
      },
      (outcome) => {
        this.nextOfferMs = elapsedMs + OFFER_AGAIN_MS;
        if (outcome.failure !== null) return;
        this.known.settle(names);
        log.info(
          outcome.result,
          'the config or ACL file of this node has edits to users that ACL commands had also changed: the edits were applied to the users in "taken". Those in "ignored" keep their current rules; use ACL SETUSER if they should change',
        );
      },
    );
  }

  /** A user that no command has changed is each node's own, and needs no quorum. */
  private configure(edit: UserEdit, done: ChangeDone): void {
    const changes = edit(this.users.all);
    if (typeof changes === 'string') return done(changes, []);
    if ([...changes.keys()].some((name) => this.stored.byName.has(name))) return this.vote(edit, done, false);
    for (const [name, user] of changes) {
      if (user === null) this.configured.delete(name);
      else this.configured.set(name, user);
    }
    this.users.apply(changes);
    done(null, []);
  }

  private vote(edit: UserEdit, done: ChangeDone, isOfFile: boolean): void {
    const { fact, log } = this.world;
    const nodeId = this.world.nodeId();
    const edited = [...this.known.edits.keys()];
    const change = (text: string): { text: string; result: ReadonlyMap<string, User> } => {
      const stored = new StoredUsers(text);
      this.takeEdits(stored);
      const present = this.usersWith(stored);
      const changes = edit(present);
      if (typeof changes === 'string') return { text: stored.text, result: present };
      for (const [name, user] of changes) {
        const others = isOfFile ? [] : (stored.byName.get(name)?.files ?? []).filter(([id]) => id !== nodeId);
        const own = isOfFile ? (user?.text ?? null) : this.known.rulesOf(name);
        stored.put(name, user, !present.has(name), [...others, [nodeId, own]]);
      }
      return { text: stored.text, result: present };
    };
    fact.change(change, (outcome) => {
      if (outcome.failure !== null) return done(outcome.failure, []);
      const { result, unconfirmed } = outcome;
      // The run that counted may not have been the last one.
      const changes = edit(result);
      if (edited.length > 0) this.known.settle(edited);
      if (typeof changes === 'string') return done(changes, []);
      if (isOfFile) this.known.holds(this.users.all.values());
      if (unconfirmed.length > 0)
        log.warn(
          { nodes: unconfirmed },
          'an ACL change has not reached all nodes yet: the listed nodes may use the old rules until they receive it, which happens by itself once they are reachable',
        );
      done(null, unconfirmed);
    });
  }

  /** Puts the edits of this node's config in. Returns the names of the users that this has changed. */
  private takeEdits(stored: StoredUsers): string[] {
    return [...this.known.edits].flatMap(([name, edit]) => {
      const before = stored.byName.get(name);
      const user = before && editedUser(before, edit);
      if (user === undefined) return [];
      stored.put(name, user, before!.rules === null, [[this.world.nodeId(), edit.after]]);
      return name;
    });
  }

  private usersWith(stored: StoredUsers): Map<string, User> {
    const users = new Map(this.configured);
    for (const { name, rules } of stored.byName.values()) {
      const present = this.users.all.get(name);
      if (rules === null) users.delete(name);
      else users.set(name, present?.text === rules ? present : userFrom(name, rules));
    }
    return users;
  }

  private refresh(): void {
    const { users, world } = this;
    const [before, stored] = [this.stored, new StoredUsers(world.fact.text)];
    this.takeEdits(stored);
    this.stored = stored;
    const wanted = this.usersWith(stored);
    const bornIn = ({ byName }: StoredUsers, name: string): number => byName.get(name)?.born ?? 0;
    const present = [...users.all.values()];
    const gone = present.filter(
      ({ name }) => !wanted.has(name) || bornIn(before, name) !== bornIn(stored, name),
    );
    const outdated = present.filter((user) => !admitsAllOf(wanted.get(user.name), user));
    users.apply(new Map(gone.map(({ name }) => [name, null])));
    users.apply(wanted);
    if (!world.fact.isCompared && outdated.length > 0)
      world.outdated(new Set(outdated.map(({ name }) => name)));
  }
}

/** Whether everybody who could log in as `before` could log in as `user`. */
function admitsAllOf(user: User | undefined, { login: before }: User): boolean {
  if (user === undefined || user.isOpen || !before.isOn) return true;
  const { isOn, passwords } = user.login;
  return isOn && !before.takesAnyPassword && before.passwords.every((hash) => passwords.includes(hash));
}

import { jsonRow, metaKey, type RecordStore } from '../../../storage/records/index.js';
import type { User } from '../../settings/acl/index.js';
import type { FileEdit } from './stored-users.js';

export const KNOWN_CONFIG_ROW = metaKey('configured users');

type Definitions = readonly (readonly [name: string, rules: string])[];

export interface SavedConfig {
  /** The users of the config at the last start, but for edits that the cluster has yet to hear of. */
  readonly started: Definitions;
  /** The users when this node last wrote or loaded its file, if it has since then. */
  readonly written?: Definitions;
}

/**
 * What this node's config said of users, on its disk. By it a start tells which users an operator has edited.
 */
export class KnownConfig {
  /** By name. A new data folder has none. */
  readonly edits = new Map<string, FileEdit>();
  private readonly started: ReadonlyMap<string, string>;
  private written: ReadonlyMap<string, string> | undefined;

  constructor(
    private readonly store: Pick<RecordStore, 'putSynced'>,
    saved: SavedConfig | undefined,
    configured: readonly User[],
  ) {
    this.started = textsOf(configured);
    const [started, written] = [saved?.started, saved?.written ?? saved?.started].map(
      (users) => new Map(users ?? this.started),
    );
    for (const name of new Set([...this.started.keys(), ...started.keys(), ...written.keys()])) {
      const after = this.started.get(name) ?? null;
      if ([started, written].every((known) => (known.get(name) ?? null) !== after))
        this.edits.set(name, { before: written.get(name) ?? null, after });
    }
    if (JSON.stringify(saved) !== JSON.stringify(this.row)) this.save();
  }

  /** What the file says of a user, as far as this node knows. */
  rulesOf(name: string): string | null {
    return (this.written ?? this.started).get(name) ?? null;
  }

  /** The file has these users, and not by an edit that is still to take effect. */
  holds(users: Iterable<User>): void {
    this.written = textsOf(users);
    this.save();
  }

  /** The cluster has these edits, or has no need of them. */
  settle(names: Iterable<string>): void {
    for (const name of names) this.edits.delete(name);
    this.save();
  }

  private get row(): SavedConfig {
    const started = new Map(this.started);
    for (const [name, { before }] of this.edits) {
      if (before === null) started.delete(name);
      else started.set(name, before);
    }
    return { started: [...started], ...(this.written && { written: [...this.written] }) };
  }

  private save(): void {
    this.store.putSynced(KNOWN_CONFIG_ROW, jsonRow(this.row));
  }
}

function textsOf(users: Iterable<User>): Map<string, string> {
  return new Map([...users].map(({ name, text }) => [name, text]));
}

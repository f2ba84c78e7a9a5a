import type { Rename } from '../../settings/config/index.js';
import { unknownCommand, unknownSubcommand } from './unknown-command.js';

/** The commands by their own names: see `CommandTable`. */
interface Commands<Row> {
  readonly rows: readonly Row[];
  lookup(name: string): Row | undefined;
  named(name: string): Row | undefined;
  find(argv: readonly string[]): Row | undefined;
  resolve(argv: readonly string[]): Row | string;
}

/**
 * The names by which clients and scripts call commands after `rename-command`. They are translated where a command comes in. Everything behind
 * that, other nodes included, sees a command's own name.
 */
export class CommandNames<Row extends { readonly spec: { readonly name: string } }> {
  /** The own name behind each name that has changed; null: it is gone. */
  private readonly changed = new Map<string, string | null>();
  /** The commands that still have a name. */
  readonly rows: readonly Row[];

  /** `renames`: see `renamesOnWire`. They apply in their order, as in Redis. */
  constructor(
    private readonly table: Commands<Row>,
    readonly renames: readonly Rename[],
  ) {
    for (const [from, to] of renames) {
      const own = this.ownName(from);
      this.changed.set(from, null);
      if (to !== '') this.changed.set(to, own);
    }
    const kept = new Set(this.changed.values());
    this.rows = table.rows.filter(({ spec }) => kept.has(spec.name) || !this.changed.has(spec.name));
  }

  /** null: no command is called so any more. Names that have not changed stay as they are spelled. */
  ownName(name: string): string | null {
    if (this.changed.size === 0) return name;
    const own = this.changed.get(name.toLowerCase());
    return own === undefined ? name : own;
  }

  /** As `CommandTable.resolve`. It puts own names into `argv`, also for the command inside of KV.AT. */
  resolve(argv: string[]): Row | string {
    if (this.changed.size === 0) return this.table.resolve(argv);
    const [typed] = argv;
    if (!this.translate(argv, 0)) return unknownCommand(argv);
    if (this.table.find(argv) === undefined) return unknownSubcommand(typed, argv[1]);
    const row = this.table.resolve(argv);
    if (typeof row === 'string' || row.spec.name !== 'kv.at' || this.translate(argv, 2)) return row;
    return unknownCommand(argv.slice(2));
  }

  /** As `CommandTable.find`. It puts the own name into `argv`. */
  find(argv: string[]): Row | undefined {
    return this.changed.size === 0 || this.translate(argv, 0) ? this.table.find(argv) : undefined;
  }

  /** As `CommandTable.named`. */
  named(name: string): Row | undefined {
    const [parent, ...rest] = name.split('|');
    const own = this.ownName(parent);
    return own === null ? undefined : this.table.named([own, ...rest].join('|'));
  }

  private translate(argv: string[], at: number): boolean {
    const own = this.ownName(argv[at]);
    if (own === null || this.table.lookup(own) === undefined) return false;
    argv[at] = own;
    return true;
  }
}

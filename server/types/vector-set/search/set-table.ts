import { type Follower, type LargeElements, Outline } from '../../../../storage/values/index.js';
import type { ServerCall, ServerContext } from '../../../services/call/index.js';
import { CodeTable, type Measure } from '../../../services/nearest/index.js';
import { decodeVector, encodeHeader, type Header, VECTOR, VECTORS_END } from '../layout.js';
import { Pace, type Sliced } from '../pace.js';
import { packed } from './packing.js';

/**
 * What one search did to a table, as a link of a chain. The table knows only the empty last link, and a
 * search the link at which it began. So a link is freed with the last search that needs it.
 */
class Changes {
  /** The tree that the changes led towards. */
  towards: object | undefined = undefined;
  readonly added: string[] = [];
  readonly altered: string[] = [];
  next: Changes | undefined = undefined;
}

/** Each node's tables, by stored database and key. */
const TABLES = new WeakMap<ServerContext, Map<string, SetTable>>();

/**
 * The codes of a set's vectors, under the names of their elements. Nothing tells a table of writes. Each
 * search first makes it agree with the version that its command has read, so it cannot be stale.
 */
export class SetTable {
  readonly codes: CodeTable;
  readonly outline: Outline;
  last = new Changes();

  private constructor(
    server: ServerContext,
    readonly header: Header,
    onDrop: () => void,
  ) {
    this.codes = new CodeTable(server.vectorMemory, header.dimensions, onDrop);
    this.outline = new Outline(server.writers, VECTOR, VECTORS_END);
  }

  /** Returns a function that finds or makes the table of the command's key, also after the command's end. */
  static finder({ server, physical, db, argv }: ServerCall, header: Header): () => SetTable {
    const name = `${physical[db]} ${argv[1]}`;
    return () => {
      const tables = TABLES.get(server) ?? new Map<string, SetTable>();
      const known = tables.get(name);
      if (known !== undefined && encodeHeader(known.header) === encodeHeader(header)) return known;
      known?.codes.drop();
      const table = new SetTable(server, header, () => tables.delete(name));
      TABLES.set(server, tables.set(name, table));
      return table;
    };
  }
}

/** One search's use of a table, which searches of other versions may change while it pauses. */
export class TableUse {
  private readonly first: Changes;
  private hasLackedRoom = false;

  constructor(
    private readonly table: SetTable,
    private readonly version: LargeElements,
  ) {
    this.first = table.last;
  }

  /** Brings the table to this version. `measure` gets the vectors for which there is no room. */
  *update(measure: Measure): Sliced {
    const { table, version } = this;
    const { codes, outline, header } = table;
    if (outline.equals(version)) return;
    const follower: Follower = {
      put: ({ name, payload }, isReplacement) => {
        const vectors = [packed(decodeVector(payload), header)];
        const isKept = codes.load(name, vectors);
        if (isReplacement) table.last.altered.push(name);
        else if (isKept) table.last.added.push(name);
        if (isKept) return true;
        this.hasLackedRoom = true;
        if (isReplacement) codes.delete(name);
        measure(name, vectors);
        return false;
      },
      remove: (name) => {
        table.last.altered.push(name);
        codes.delete(name);
      },
    };
    const pace = new Pace();
    for (const bytes of outline.follow(version, follower)) {
      if (pace.isDueAfter(bytes, this.closeChanges())) yield;
    }
  }

  /** Returns how many labels have changed. */
  private closeChanges(): number {
    const { table } = this;
    const { last } = table;
    table.codes.extraBytes = table.outline.bytes;
    const count = last.added.length + last.altered.length;
    if (count === 0) return 0;
    last.towards = this.version.tree.root;
    table.last = last.next = new Changes();
    return count;
  }

  /** Returns the labels that the search may have judged by the vectors of another version, or missed. */
  unsureLabels(): string[] {
    const lists: string[][] = [];
    for (let link = this.first; link.next !== undefined; link = link.next) {
      if (link.towards === this.version.tree.root) continue;
      lists.push(link.altered);
      // Otherwise an added label is none of this version's, or `update` has compared it since.
      if (this.hasLackedRoom) lists.push(link.added);
    }
    return lists.flat();
  }
}

import type { ScanFilter } from '../../../cluster/keyspace/index.js';
import { storedDatabases } from '../../../storage/records/index.js';
import type { Keyspace } from '../../services/call/index.js';

type Failure = string | null;

/** A `Keyspace` that takes the numbers of stored databases, instead of the numbers that clients use. */
export type StoredKeyspace = Omit<Keyspace, 'swap' | 'flush' | 'joinObjection'>;

/** The parts of the node that `Databases` needs, such as saving the mapping of database numbers to disk. */
export interface DatabasesStore {
  save(mapping: readonly number[], done: (error: Failure) => void): void;
  /** Flushes one stored database, or all, in a cut. */
  flush: Keyspace['flush'];
  /**
   * Whether SWAPDB is allowed. It is only on a single node, because several nodes could not swap at the same
   * moment.
   */
  maySwap(): boolean;
  /**
   * Returns the error line for keyspace commands while the cluster is forming, or null once it has formed.
   */
  missing(): string | null;
  /**
   * Calls `run` once the register proposals that this node has accepted are decided, or the wait times out,
   * so that a scan sees acknowledged writes. A sharded cluster does not wait.
   */
  whenCurrent(run: () => void): void;
}

/** Returns a keyspace whose operations all fail, with the error line `why`. */
function refusing(why: string): StoredKeyspace {
  return {
    scan: (_db, _cursor, _count, done) => done(why, 0, []),
    size: (_db, done) => done(why, 0),
    slotSize: (_db, _slot, done) => done(why, 0),
    slotKeys: (_db, _slot, _count, done) => done(why, []),
    randomKey: (_db, done) => done(why, undefined),
  };
}

/**
 * Maps clients' database numbers to stored databases. SWAPDB exchanges two entries of the mapping, and moves
 * no data (https://redis.io/docs/latest/commands/swapdb/).
 */
export class Databases implements Keyspace {
  /**
   * The stored database for each number that clients use. The array is never changed in place, so a command
   * keeps the mapping that it began with.
   */
  physical: readonly number[];

  constructor(
    count: number,
    saved: readonly number[] | undefined,
    private readonly cluster: StoredKeyspace,
    private readonly store: DatabasesStore,
  ) {
    this.physical = storedDatabases(count).map((stored, db) => saved?.[db] ?? stored);
  }

  private get stored(): StoredKeyspace {
    const why = this.store.missing();
    return why === null ? this.cluster : refusing(why);
  }

  /**
   * Explains that no node can join while databases are swapped, and how to swap them back. A new node would
   * use the original mapping. It is null if nothing is swapped.
   */
  get joinObjection(): string | null {
    const unswapped = storedDatabases(this.physical.length);
    const numbers = this.physical.map((stored) => unswapped.indexOf(stored));
    const swaps: string[] = [];
    for (let db = 0; db < numbers.length; db++) {
      const at = numbers.indexOf(db);
      if (at <= db) continue;
      swaps.push(`SWAPDB ${db} ${at}`);
      [numbers[db], numbers[at]] = [db, numbers[db]];
    }
    if (swaps.length === 0) return null;
    return (
      `databases are swapped (by SWAPDB) on the only member of the cluster, and several nodes cannot work that way: to let nodes join, send that member ${swaps.join(', then ')}. ` +
      'This moves keys to other database numbers; to keep the current numbers, run ringkv export before swapping, and FLUSHALL and ringkv import afterwards'
    );
  }

  /** The client's number for a stored database. */
  numberOf(stored: number): number {
    return this.physical.indexOf(stored);
  }

  scan(
    db: number,
    cursor: number,
    count: number,
    done: (error: Failure, next: number, keys: readonly string[]) => void,
    filter?: ScanFilter,
  ): void {
    this.store.whenCurrent(() => this.stored.scan(this.physical[db], cursor, count, done, filter));
  }

  size(db: number, done: (error: Failure, keys: number) => void, slots?: Uint8Array): void {
    this.store.whenCurrent(() => this.stored.size(this.physical[db], done, slots));
  }

  slotSize(db: number, slot: number, done: (error: Failure, keys: number) => void): void {
    this.stored.slotSize(this.physical[db], slot, done);
  }

  slotKeys(
    db: number,
    slot: number,
    count: number,
    done: (error: Failure, keys: readonly string[]) => void,
  ): void {
    this.stored.slotKeys(this.physical[db], slot, count, done);
  }

  randomKey(db: number, done: (error: Failure, key: string | undefined) => void, slots?: Uint8Array): void {
    this.store.whenCurrent(() => this.stored.randomKey(this.physical[db], done, slots));
  }

  flush(db: number | undefined, done: (error: Failure) => void): void {
    const why = this.store.missing();
    if (why !== null) return done(why);
    this.store.flush(db === undefined ? undefined : this.physical[db], done);
  }

  swap(a: number, b: number, done: (error: Failure) => void): void {
    if (!this.store.maySwap()) return done('ERR SWAPDB is not allowed in cluster mode');
    const swapped = [...this.physical];
    swapped[a] = this.physical[b];
    swapped[b] = this.physical[a];
    this.physical = swapped;
    this.store.save(swapped, done);
  }
}

import { storedDatabases } from '../../../storage/records/index.js';
import type { VersionType } from '../../../storage/values/index.js';
import type { Keyspace, ScanItem } from '../call/index.js';

type Failure = string | null;

/** By the numbers of the stored databases. */
export type StoredKeyspace = Omit<Keyspace, 'swap' | 'joinObjection'>;

/** Where the mapping is kept on disk. */
export interface DatabasesStore {
  save(mapping: readonly number[], done: (error: Failure) => void): void;
  /** Only a node alone can swap: several could not do it in one moment. */
  maySwap(): boolean;
  /** Why there is no cluster yet whose databases could be looked at; null: there is one. */
  missing(): string | null;
  /** Runs once this node's rows have the steps that it has accepted so far; mostly at once. */
  whenCurrent(run: () => void): void;
}

/** What is answered for that reason. */
function refusing(why: string): StoredKeyspace {
  return {
    scan: (_db, _cursor, _count, done) => done(why, 0, []),
    eachCached: (_db, _most, _visit, done) => done(false),
    size: (_db, done) => done(why, 0),
    slotSize: (_db, _slot, done) => done(why, 0),
    slotKeys: (_db, _slot, _count, done) => done(why, []),
    randomKey: (_db, done) => done(why, undefined),
    flush: (_db, done) => done(why),
  };
}

/**
 * Which of the stored databases a client's number means: SWAPDB exchanges two numbers, not their data
 * (https://redis.io/docs/latest/commands/swapdb/).
 */
export class Databases implements Keyspace {
  /** By the client's number. Never changed in place: a command keeps the mapping it began with. */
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
   * Why no other node can join this one: it would take each number for what it was at first. null: one can.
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
    done: (error: Failure, next: number, items: ScanItem[]) => void,
    type?: VersionType,
  ): void {
    this.store.whenCurrent(() => this.stored.scan(this.physical[db], cursor, count, done, type));
  }

  eachCached(db: number, most: number, visit: (key: string) => void, done: (isAll: boolean) => void): void {
    this.store.whenCurrent(() => this.stored.eachCached(this.physical[db], most, visit, done));
  }

  size(db: number, done: (error: Failure, keys: number) => void): void {
    this.store.whenCurrent(() => this.stored.size(this.physical[db], done));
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

  randomKey(db: number, done: (error: Failure, key: string | undefined) => void): void {
    this.store.whenCurrent(() => this.stored.randomKey(this.physical[db], done));
  }

  flush(db: number | undefined, done: (error: Failure) => void): void {
    this.stored.flush(db === undefined ? undefined : this.physical[db], done);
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

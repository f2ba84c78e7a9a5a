import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import type { Operation } from './operation.js';

/** Keys let go of in one piece. */
const LET_GO_AT_ONCE = 2000;

/** The keys that a long command has dealt with so far, pinned. */
export class Hold {
  readonly entries: RecordEntry[] = [];
  readonly held = new Set<RecordEntry | undefined>();
  /** Who is about one of them. */
  readonly waiting: Operation[] = [];

  constructor(
    /** When the command began, Unix ms: every expiry in it is judged by that. */
    readonly now: number,
    readonly isWrite: boolean,
  ) {}
}

/**
 * Long commands of a node alone, which run in pieces. Each keeps the keys of its pieces until its end (two-phase locking), and one runs at a time, so that
 * none waits for the keys of another.
 *
 * Promise: for every other command on these keys the long one is a single step. FLUSHALL and walks over all keys may come between.
 */
export class Holds {
  /** Of the long command that runs. */
  current: Hold | null = null;
  private readonly queue: { readonly isWrite: boolean; readonly begin: (hold: Hold) => void }[] = [];

  constructor(
    private readonly store: RecordStore,
    /** The operation has waited, and goes on. */
    private readonly goOn: (operation: Operation) => void,
    /** Unix ms. */
    private readonly now: () => number,
  ) {}

  /** `begin` runs once the long commands before it are over. */
  take(isWrite: boolean, begin: (hold: Hold) => void): void {
    this.queue.push({ isWrite, begin });
    if (this.current === null) this.next();
  }

  /** The long command is over. `soon` runs what is left to do when others had their turn. */
  release(hold: Hold, soon: (run: () => void) => void): void {
    this.current = null;
    for (const operation of hold.waiting) this.goOn(operation);
    this.letGo(hold, soon);
    if (this.current === null) this.next();
  }

  /** An operation is about to run while there is a long command. True: it waits for its end, and goes on by itself. */
  delays(operation: Operation): boolean {
    const hold = this.current!;
    const { places, count } = operation;
    if (operation.request.hold === hold) {
      for (let i = 0; i < count; i++) this.keep(hold, places[i].entry);
      return false;
    }
    if (!hold.isWrite && !operation.isWrite) return false;
    for (let i = 0; i < count; i++) {
      if (!hold.held.has(places[i].entry)) continue;
      operation.pending = 1;
      hold.waiting.push(operation);
      return true;
    }
    return false;
  }

  private next(): void {
    const next = this.queue.shift();
    if (next === undefined) return;
    this.current = new Hold(this.now(), next.isWrite);
    next.begin(this.current);
  }

  private keep(hold: Hold, entry: RecordEntry | undefined): void {
    if (entry === undefined || hold.held.has(entry)) return;
    hold.held.add(entry);
    entry.pins++;
    hold.entries.push(entry);
  }

  private letGo(hold: Hold, soon: (run: () => void) => void): void {
    for (const entry of hold.entries.splice(-LET_GO_AT_ONCE)) this.store.unpin(entry);
    if (hold.entries.length > 0) soon(() => this.letGo(hold, soon));
  }
}

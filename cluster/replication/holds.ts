import type { RecordEntry, RecordStore } from '../../storage/records/index.js';
import type { Operation } from './operation.js';

/** The most keys that are unpinned in one turn when a long command ends. */
const LET_GO_AT_ONCE = 2000;

/**
 * The keys that a long command (one that runs in pieces over several turns) has touched so far. They stay
 * pinned and locked until the command ends.
 */
export class Hold {
  readonly entries: RecordEntry[] = [];
  readonly held = new Set<RecordEntry | undefined>();
  /** Operations that wait because they need one of the locked keys. */
  readonly waiting: Operation[] = [];

  constructor(
    /** When the command began, in Unix ms. All its expiry checks use this time. */
    readonly now: number,
    readonly isWrite: boolean,
  ) {}
}

/**
 * Locks for long commands on a single node, which run in pieces. A long command locks the keys of its pieces
 * until it ends (two-phase locking). Only one runs at a time, so they cannot deadlock.
 *
 * Promise: other commands on these keys see the long command as atomic. FLUSHALL and scans of the keyspace
 * may run between its pieces.
 */
export class Holds {
  /** The locks of the running long command, or null if none is running. */
  current: Hold | null = null;
  private readonly queue: { readonly isWrite: boolean; readonly begin: (hold: Hold) => void }[] = [];

  constructor(
    private readonly store: RecordStore,
    /** Resumes an operation that has waited for a long command. */
    private readonly goOn: (operation: Operation) => void,
    /** Returns the current time in Unix ms. */
    private readonly now: () => number,
  ) {}

  /** Queues a long command. `begin` is called once the earlier long commands have ended. */
  take(isWrite: boolean, begin: (hold: Hold) => void): void {
    this.queue.push({ isWrite, begin });
    if (this.current === null) this.next();
  }

  /**
   * Releases the locks of a long command that has ended. `soon` schedules the remaining cleanup for a later
   * turn.
   */
  release(hold: Hold, soon: (run: () => void) => void): void {
    this.current = null;
    for (const operation of hold.waiting) this.goOn(operation);
    this.letGo(hold, soon);
    if (this.current === null) this.next();
  }

  /**
   * Called before an operation runs during a long command. Returns true if the operation needs a locked key,
   * and it or the long command writes; it is then resumed when the long command ends. A piece of the long
   * command itself locks its keys here.
   */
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

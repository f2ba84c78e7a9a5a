import { loadAll, type RecordEntry } from '../../../storage/records/index.js';
import type { KeySource, Suspension } from '../../replication/index.js';
import { Failure } from '../../rpc/index.js';
import { stateOf } from '../../versions/index.js';
import { isInOrder, isRead, pinAdded, type Task } from '../task.js';
import { keyRefusal, reachKey } from './key-reach.js';
import type { LeaderWorld } from './leader-world.js';
import type { RetryQueue } from './retry-queue.js';

/** The leader's methods that a suspended task uses. */
export interface SuspendedHost {
  /** Whether the entry is known to hold the key's latest record under the current lease. */
  knows(entry: RecordEntry): boolean;
  /** Reports that the task has needed a key that the leader did not know. */
  missed(): void;
  plan(): void;
}

/**
 * A task whose run goes on between the rounds, as a long script does (see `Suspension`). It stays in the
 * leader's queue, and its writes join a later batch as a whole.
 *
 * Guarantee: no proposal of this leader changes a key between the run's first touch of it and that batch. If
 * the leader loses its ballot meanwhile, the task runs anew, here or on the next leader.
 */
export class SuspendedTask implements KeySource {
  private isSpoiled = false;
  private readonly nameChanges: number;
  /** The wait for the records of the keys from index `from` on, once this node's copies are loaded. */
  private fetching: { readonly from: number; readonly done: () => void; askedUnder: number } | null = null;

  constructor(
    private readonly task: Task,
    private readonly suspension: Suspension,
    private readonly world: LeaderWorld,
    private readonly host: SuspendedHost,
  ) {
    this.nameChanges = world.names.changes;
  }

  /** The run's dots are valid only under the writer names that it has used. */
  get isIntact(): boolean {
    return !this.isSpoiled && this.world.names.changes === this.nameChanges;
  }

  get isOverdue(): boolean {
    return this.suspension.hold.refusal !== null;
  }

  /** Makes the task run anew, because what it has read may not have been chosen or may have changed. */
  spoil(): void {
    this.isSpoiled = true;
    this.endFetch();
  }

  reach(db: number, slot: number, key: string): boolean {
    return reachKey(this.task, this.world, db, slot, key, (entry) =>
      !entry.unsettled && this.host.knows(entry) ? entry.record : undefined,
    );
  }

  supply(from: number, done: () => void): void {
    const { task, world } = this;
    pinAdded(task, world.store);
    const entries = task.entries.slice(from);
    loadAll(world.store, entries, () => {
      this.fetching = { from, done, askedUnder: 0 };
      if (this.isSpoiled || entries.some(({ record }) => record === undefined)) this.spoil();
      else this.host.plan();
    });
  }

  /**
   * Call between rounds, when no proposal is pending. Gives the run the records that it waits for, or returns
   * the entries that the leader must first read from a majority.
   */
  deliver(lease: number): readonly RecordEntry[] {
    const { task, fetching } = this;
    if (fetching === null) return [];
    const entries = task.entries.slice(fetching.from);
    const unknown = entries.filter((entry) => !this.host.knows(entry));
    if (unknown.length > 0 && fetching.askedUnder !== lease) {
      fetching.askedUnder = lease;
      this.host.missed();
      return unknown;
    }
    // A key is damaged or cannot be used. The ordinary way of a task repairs it or reports the error.
    if (unknown.length > 0 || entries.some((entry) => keyRefusal(entry, this.world) !== null))
      this.isSpoiled = true;
    for (const [i, entry] of entries.entries())
      task.operation.places[fetching.from + i].take(entry, entry.record ?? null);
    // The rounds that carried the earlier steps of the slot are over.
    task.operation.isAhead = false;
    this.endFetch();
    return [];
  }

  private endFetch(): void {
    const done = this.fetching?.done;
    this.fetching = null;
    done?.();
  }

  /**
   * Keeps the tasks out of the rounds that wait for this one, with the later steps of their connections. If
   * the script has run for too long, they fail instead.
   */
  parkOthers(queue: RetryQueue): void {
    const { refusal } = this.suspension.hold;
    const refused: Task[] = [];
    queue.park((task) => {
      if (task.isHeld) return true;
      if (!this.blocks(task, task.entries)) return false;
      // An error would not tell the sender of a retry whether an earlier attempt was applied.
      if (refusal === null || task.operation.request.step?.id.isRetry) return true;
      refused.push(task);
      return false;
    });
    if (refused.length > 0)
      for (const task of queue.takeOut(refused)) this.world.end(task, Failure.of(refusal!));
  }

  /**
   * Whether the task must wait because one of these keys is held. In a sharded cluster that includes the
   * reads for which the leader would write the key again.
   */
  blocks(task: Task, entries: readonly RecordEntry[]): boolean {
    if (task === this.task) return false;
    const { unsharded } = this.world.topology();
    const writes = unsharded ? !isRead(task.operation) : task.operation.isWrite || isInOrder(task);
    return entries.some(
      (entry) => stateOf(entry).held && (writes || (!unsharded && stateOf(entry).unstable)),
    );
  }
}

import type { RecordEntry } from '../../../storage/records/index.js';
import type { Ballot } from '../../paxos/index.js';
import type { Suspension } from '../../replication/index.js';
import type { Task } from '../task.js';
import { noteLongRun } from './duel.js';
import { HeldKeys } from './held-keys.js';
import type { LeaderWorld } from './leader-world.js';
import type { RetryQueue } from './retry-queue.js';
import { SuspendedTask } from './suspended-task.js';

/** The leader's methods that its held tasks use. */
interface HeldTasksHost {
  ballot(): Ballot;
  /** Whether the entry is known to hold the key's latest record under the current tenure. */
  knows(entry: RecordEntry): boolean;
  /** Reports that the task has needed a key that the leader did not know. */
  missed(task: Task): void;
  plan(): void;
}

/**
 * Keeps tasks out of a leader's rounds while they wait for something other than votes: for data that their
 * last run lacked, for their own suspended run, or for keys that a long script holds.
 */
export class HeldTasks {
  /** The task whose run goes on between the rounds, or has finished and waits for its round. */
  suspended: SuspendedTask | null = null;
  private readonly keys: HeldKeys;
  private isWoken = false;

  constructor(
    private readonly register: number,
    private readonly world: LeaderWorld,
    private readonly queue: RetryQueue,
    private readonly host: HeldTasksHost,
  ) {
    this.keys = new HeldKeys(world, () => this.wake());
  }

  /** Call between batches. Returns woken tasks to the queue, and sets aside those that must wait. */
  park(): void {
    if (this.isWoken) this.queue.unpark();
    this.isWoken = false;
    this.keys.park(this.queue, this.suspended !== null);
  }

  /** Makes the leader look again at all its tasks, including the parked ones. */
  wake(): void {
    // A batch may be taking tasks from the queue, so they return only at the next `park`.
    this.isWoken = true;
    this.host.plan();
  }

  readonly isBlocked = (task: Task, entries: readonly RecordEntry[]): boolean =>
    this.keys.blocks(task, entries);

  /**
   * Holds the task in its place in the queue until the data that its last run lacked has been fetched, or
   * until its suspended run has finished.
   */
  readonly lacks = (task: Task): void => {
    task.isHeld = true;
    if (task.operation.suspension !== null) this.suspend(task, task.operation.suspension);
    else if (!task.entries.every(this.host.knows)) this.host.missed(task);
    task.operation.obtain!(() => {
      task.isHeld = false;
      this.wake();
    });
  };

  private suspend(task: Task, suspension: Suspension): void {
    const { host, world } = this;
    this.suspended = new SuspendedTask(task, world, { ...host, missed: () => host.missed(task) });
    suspension.source = this.suspended;
    noteLongRun(world, this.register, host.ballot(), task);
    suspension.onEnd.push(() => {
      this.suspended = null;
      this.wake();
    });
    // Park the tasks that wait for it, so that those behind them get their turn.
    host.plan();
  }
}

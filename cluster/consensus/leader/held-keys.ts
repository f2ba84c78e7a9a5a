import type { RecordEntry } from '../../../storage/records/index.js';
import type { Hold } from '../../replication/index.js';
import { Failure } from '../../rpc/index.js';
import { stateOf } from '../../versions/index.js';
import { isInOrder, isRead, type Task } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import type { RetryQueue } from './retry-queue.js';

/**
 * Keeps a leader's tasks away from the keys that a long script on this node holds. The script may be one of
 * those tasks, or part of a plain transaction.
 */
export class HeldKeys {
  /** The hold that calls `wake` when it ends or begins to refuse. */
  private awaited: Hold | null = null;

  constructor(
    private readonly world: LeaderWorld,
    private readonly wake: () => void,
  ) {}

  /**
   * Whether the task must wait because one of these keys is held. In a slot's register a read of an unstable
   * key waits too, because the leader would propose that key's record again.
   */
  blocks(task: Task, entries: readonly RecordEntry[]): boolean {
    const { world } = this;
    const hold = world.currentHold();
    if (hold === null || hold === task.operation.hold) return false;
    const { hasSteps } = world.topology();
    const writes = hasSteps ? !isRead(task.operation) : task.operation.isWrite || isInOrder(task);
    const now = world.now();
    // Other reads are ordered before the script. But a reader must not find a key expired that the script
    // still sees alive, and may extend.
    const isBlocked = entries.some(
      (entry) =>
        hold.covers(entry) && (writes || hold.hides(entry, now) || (!hasSteps && stateOf(entry).unstable)),
    );
    if (isBlocked) this.await(hold);
    return isBlocked;
  }

  /**
   * Keeps the blocked tasks out of the rounds, with the later steps of their connections. If the script has
   * run for too long, they fail instead. `hasScript` is true if the script is a task in this queue.
   */
  park(queue: RetryQueue, hasScript: boolean): void {
    const hold = this.world.currentHold();
    if (hold === null) return;
    const { refusal } = hold;
    const refused: Task[] = [];
    queue.park((task) => {
      if (task.isHeld) return hasScript;
      if (!this.blocks(task, task.entries)) return false;
      // An error would not tell the sender of a retry whether an earlier attempt was applied.
      if (refusal === null || task.operation.request.step?.id.isRetry) return true;
      refused.push(task);
      return false;
    });
    if (refused.length > 0)
      for (const task of queue.takeOut(refused)) this.world.end(task, Failure.of(refusal!));
  }

  private await(hold: Hold): void {
    if (this.awaited === hold) return;
    this.awaited = hold;
    hold.waiting.push(() => {
      this.awaited = null;
      this.wake();
    });
  }
}

import { OUT_OF_TURN } from '../../rpc/index.js';
import { type Task, tooLate } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import type { RetryQueue } from './retry-queue.js';

/**
 * Before a leader runs a forwarded operation that has waited long, it asks whether the sender still waits for it.
 *
 * Promise: a read that begins `request-timeout` after a client was told "may have been applied" shows the final
 * outcome. The leader runs nothing while it asks. So however long the answer takes, such a read runs behind the
 * operation, or under another leader, which ends this one's lease.
 */
export class SenderCheck {
  private unanswered = 0;
  private awaited: Set<Task> | null = null;

  constructor(
    private readonly world: Pick<LeaderWorld, 'elapsedMs' | 'topology' | 'move'>,
    private readonly queue: RetryQueue,
    private readonly done: () => void,
  ) {}

  get busy(): boolean {
    return this.unanswered > 0;
  }

  /** The answers so far prove nothing: operations have run, or the lease has ended. */
  reset(): void {
    this.awaited = null;
  }

  /** To be called right before the tasks run. True: they must not run yet, and `done` follows. */
  delays(tasks: readonly Task[]): boolean {
    const now = this.world.elapsedMs();
    const isOld = (task: Task): boolean =>
      task.operation.request.incoming?.isStale(now) === true && !task.isHeld && !this.awaited?.has(task);
    if (!tasks.some(isOld)) {
      this.reset();
      return false;
    }
    this.awaited ??= new Set();
    const { alive, slow, inRing } = this.world.topology();
    const returned: Task[] = [];
    for (const task of this.queue.waiting) {
      const from = task.operation.request.incoming?.from;
      if (from === undefined) continue;
      // All clients would wait for the answer of a sick sender. It can send the operation again.
      if (inRing[from] === 0 || (alive[from] === 1 && slow[from] === 0))
        this.ask(task, this.awaited, returned);
      else if (isOld(task)) returned.push(task);
    }
    if (!this.busy) this.end(returned);
    return true;
  }

  private ask(task: Task, awaited: Set<Task>, returned: Task[]): void {
    this.unanswered++;
    task.operation.request.incoming!.askSender((isAwaited) => {
      if (isAwaited) awaited.add(task);
      else if (!task.isHeld) returned.push(task);
      if (--this.unanswered === 0) this.end(returned);
    });
  }

  private end(returned: readonly Task[]): void {
    for (const task of this.queue.takeOut(returned)) this.world.move(task, tooLate(task), OUT_OF_TURN);
    this.done();
  }
}

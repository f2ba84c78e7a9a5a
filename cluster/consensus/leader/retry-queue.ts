import { firstOf, isLate, type Task, takeFrom } from '../task.js';

/** Of those that a round has beaten, so many are told with it. */
export const TOLD_AT_ONCE = 4;

/**
 * The operations that wait for their turn at a register, in order.
 *
 * Where many fight for one key each round has one winner, and the others, were they told at once, would all be back for the next one, to lose
 * again. So the beaten wait here and run once more, a few with each round, and are told what there is by then. Nobody waits longer than from
 * one tick to the next.
 */
export class RetryQueue {
  private tasks: Task[] = [];
  private beaten: Task[] = [];
  /** These wait for a copy of a key or for their sender, or behind a step of their connection that does. */
  private parked: Task[] = [];
  /** The ids of the parked steps. */
  private readonly parkedSteps = new Set<string>();

  get length(): number {
    return this.tasks.length + this.beaten.length + this.parked.length;
  }

  add(task: Task): void {
    this.tasks.push(task);
  }

  /** They go before all others. */
  putFirst(tasks: readonly Task[]): void {
    if (tasks.length > 0) this.tasks.unshift(...tasks);
  }

  putAside(beaten: readonly Task[]): void {
    for (const task of beaten) {
      // What a majority has confirmed for it until now may be old by then.
      task.confirmed = false;
      this.beaten.push(task);
    }
  }

  /** A round is over, or nobody else waits: some of the beaten have their turn. */
  recall(count = TOLD_AT_ONCE): void {
    if (this.beaten.length > 0) this.putFirst(this.beaten.splice(0, count));
  }

  /** Sets the tasks aside that must wait, and the later steps of their connections. */
  park(mustWait: (task: Task) => boolean): void {
    const { parked, parkedSteps } = this;
    this.tasks = this.tasks.filter((task) => {
      const id = task.operation.request.step?.id;
      const isBehind =
        id !== undefined && parkedSteps.size > 0 && parkedSteps.has(`${id.journal} ${id.after}`);
      if (!isBehind && !mustWait(task)) return true;
      parked.push(task);
      if (id !== undefined) parkedSteps.add(`${id.journal} ${id.number}`);
      return false;
    });
  }

  unpark(): void {
    this.tasks = this.parked.concat(this.tasks);
    this.parked = [];
    this.parkedSteps.clear();
  }

  /** Whose turn it is; they stay. */
  first(): Task[] {
    if (this.tasks.length === 0) this.recall();
    return firstOf(this.tasks);
  }

  /** The first `count` have their turn now. */
  leave(count: number): void {
    this.tasks = this.tasks.slice(count);
  }

  /** Everybody but the beaten and the parked. */
  get waiting(): readonly Task[] {
    return this.tasks;
  }

  /** Takes out who waits no longer. */
  takeLate(now: number): Task[] {
    this.recall(this.beaten.length);
    return [this.parked, this.tasks].flatMap((tasks) => takeFrom(tasks, (task) => isLate(task, now)));
  }

  /** All of them, the beaten and the parked as well. */
  everybody(): readonly Task[] {
    this.unpark();
    this.recall(this.beaten.length);
    return this.tasks;
  }

  /** Returns those of the tasks that were waiting. */
  takeOut(tasks: readonly Task[]): Task[] {
    const gone = new Set(tasks);
    const before = this.tasks;
    this.tasks = before.filter((task) => !gone.has(task));
    return before.filter((task) => gone.has(task));
  }
}

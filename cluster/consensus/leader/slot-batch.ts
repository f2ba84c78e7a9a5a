import { asReplicaCacheEntry } from '../../versions/index.js';
import { pinKeysAddedByTask, type Task } from '../task.js';
import { Batch, SENDER_GAVE_UP_FAILURE, TARGET_PROPOSAL_BYTES } from './batch.js';
import { CAS_LOSERS_PER_ROUND } from './retry-queue.js';

/**
 * A batch for one slot of a sharded cluster. Its operations may run in any order. The keys that they read are
 * proposed along with the keys that they write.
 */
export class UnorderedSlotTaskBatch extends Batch {
  /**
   * Conditional writes that changed nothing while another task in the batch wrote one of their keys, except
   * the first `CAS_LOSERS_PER_ROUND`. They run again in later rounds.
   */
  readonly beaten: Task[] = [];

  run(): void {
    const idle: Task[] = [];
    const { tasks } = this;
    let next = 0;
    while (next < tasks.length && this.bytes < TARGET_PROPOSAL_BYTES) {
      const task = tasks[next++];
      if (this.state.isBlocked(task, task.entries) || this.waitsForRoom(task)) {
        this.again.push(task);
        continue;
      }
      this.checkSuspension(task);
      const refusal = this.isOutdated(task) ? SENDER_GAVE_UP_FAILURE : this.refusal(task);
      task.operation.obtain = null;
      if (refusal !== null) this.refuse(task, refusal);
      else if (this.writes(task)) continue;
      else if (task.operation.obtain === null) idle.push(task);
      else this.putBack(task);
    }
    this.writeReplyLogs();
    const later = new Set(idle.filter((task) => this.isBeaten(task)).slice(CAS_LOSERS_PER_ROUND));
    this.beaten.push(...later);
    // Tasks that only read may add keys to the proposal too, so give them a size limit of their own.
    const most = this.bytes + TARGET_PROPOSAL_BYTES;
    for (const task of idle) {
      if (later.has(task)) continue;
      // If the batch is too large, the leader may fail the last waiting task, so add none behind it.
      if (this.bytes < most && !this.isTooLarge && !this.state.isBlocked(task, task.entries))
        this.place(task);
      else this.again.push(task);
    }
    this.again.push(...tasks.slice(next));
  }

  /**
   * Whether this is a step's first attempt arriving too late: its sender has already retried it or given it
   * up.
   */
  private isOutdated({ operation }: Task): boolean {
    const id = operation.request.step?.id;
    if (id === undefined) return false;
    const replyLog = this.replyLogOf(id);
    return !replyLog.admits(id) || replyLog.hasRun(id.number);
  }

  /** Runs the task, and returns whether it wrote anything. */
  private writes(task: Task): boolean {
    const { operation, entries } = task;
    const { request } = operation;
    if (!this.runOne(task)) return false;
    // Propose the keys that were only read as well. A later leader may inherit this proposal, and must find
    // that it can no longer be chosen if one of those keys has changed.
    for (const entry of entries) if (!this.written.has(entry)) this.touch(entry);
    this.waiting.push(task);
    if (request.step === undefined) return true;
    const replyLog = this.replyLogOf(request.step.id);
    replyLog.trim();
    this.noteAnswer(operation, replyLog, true);
    return true;
  }

  /** Returns a task to the queue whose run was suspended, or needed something that must be fetched first. */
  private putBack(task: Task): void {
    pinKeysAddedByTask(task, this.world.store);
    task.confirmed = false;
    this.again.push(task);
    this.state.lacks(task);
  }

  /**
   * For a task that changed nothing: whether it is a write command, and another task in this batch has
   * written one of its keys.
   */
  private isBeaten({ operation, entries }: Task): boolean {
    return operation.isWrite && entries.some((entry) => this.written.has(entry));
  }

  private place(task: Task): void {
    const { confirmed, entries } = task;
    const isAtomicMultiKey = task.operation.request.isAtomicMultiKey === true;
    // The round proposes every key that the task has read, so the round's outcome also confirms those reads.
    if (entries.every((entry) => this.written.has(entry))) {
      task.decided = true;
      this.waiting.push(task);
    } else if (
      !confirmed ||
      (!isAtomicMultiKey &&
        entries.some((entry) => !asReplicaCacheEntry(entry).heard && !this.written.has(entry)))
    ) {
      // No round covers this read. A rival may have written its keys, or a replica that the leader has not
      // waited for may hold a write in doubt. So it runs again after the next prepare request.
      task.confirmed = false;
      task.readsOnly = true;
      task.passedOver = true;
      this.again.push(task);
    } else {
      // Write again the records that are not yet safe to show (see `KeysReadFromMajority`), so that no later
      // read can miss what this task returns.
      const unstable = entries.filter(
        (entry) => asReplicaCacheEntry(entry).unstable && !this.written.has(entry),
      );
      // A request that uses the register only for atomicity (`isAtomicMultiKey`) promises no more than a
      // quorum read. So it rewrites only existing records, and none if the cluster uses sloppy quorums.
      const anew = new Set(
        isAtomicMultiKey
          ? unstable.filter(({ record }) => !this.world.topology().sloppy && record !== null)
          : unstable,
      );
      if (this.written.size > 0 && !this.hasRoomFor(anew)) return void this.again.push(task);
      for (const entry of anew) this.touch(entry);
      this.waiting.push(task);
    }
  }
}

import { stateOf } from '../../versions/index.js';
import { notApplied, pinAdded, type Task } from '../task.js';
import { BATCH_MS, Batch, GIVEN_UP, PROPOSAL_BYTES } from './batch.js';
import { TOLD_AT_ONCE } from './retry-queue.js';

/**
 * The most bytes that a joint (multi-key) write may add to a proposal. A larger one falls back to a plain
 * write, whose records travel in pieces.
 */
const MAX_JOINT_BYTES = 4 << 20;

/**
 * A batch for one slot of a sharded cluster. Its operations may run in any order. The keys that they read are
 * proposed along with the keys that they write.
 */
export class SlotBatch extends Batch {
  /**
   * Conditional writes that changed nothing while another task in the batch wrote one of their keys, except
   * the first `TOLD_AT_ONCE`. They run again in later rounds.
   */
  readonly beaten: Task[] = [];
  /**
   * Tasks whose run needed something that must be fetched first, and so had no effect. They are also in
   * `again`.
   */
  private readonly lacking: Task[] = [];

  run(): void {
    const idle: Task[] = [];
    const { tasks } = this;
    let next = 0;
    while (next < tasks.length && this.bytes < PROPOSAL_BYTES) {
      const task = tasks[next++];
      const refusal = this.isOutdated(task) ? GIVEN_UP : this.refusal(task);
      task.operation.obtain = null;
      if (refusal !== null) this.world.end(task, refusal);
      else if (!this.writes(task)) (task.operation.obtain === null ? idle : this.lacking).push(task);
    }
    this.writeReplyLogs();
    this.findKeys();
    const later = new Set(idle.filter((task) => this.isBeaten(task)).slice(TOLD_AT_ONCE));
    this.beaten.push(...later);
    // Tasks that only read may add keys to the proposal too, so give them a size limit of their own.
    const most = this.bytes + PROPOSAL_BYTES;
    for (const task of idle) {
      if (later.has(task)) continue;
      // If the batch is too large, the leader fails the last waiting task, so add none behind it.
      if (this.bytes < most && !this.isTooLarge) this.place(task);
      else this.again.push(task);
    }
    this.again.push(...tasks.slice(next));
    for (const task of this.lacking) this.state.lacks(task);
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
    const { bytes, written } = this;
    const before = request.isJoint ? entries.map((entry) => written.get(entry)) : [];
    if (!this.runOne(task)) return false;
    for (const entry of entries) if (!written.has(entry)) this.touch(entry);
    if (request.isJoint && this.bytes - bytes > MAX_JOINT_BYTES) {
      for (const [i, entry] of entries.entries()) {
        if (before[i] === undefined) written.delete(entry);
        else written.set(entry, before[i]);
      }
      this.bytes = bytes;
      this.world.end(
        task,
        notApplied(
          'ERR the write is too large to replicate atomically: split it into smaller commands',
          operation,
        ),
      );
      return true;
    }
    this.waiting.push(task);
    if (request.step === undefined) return true;
    const replyLog = this.replyLogOf(request.step.id);
    replyLog.trim();
    this.noteAnswer(operation, replyLog, true);
    return true;
  }

  /** Finds all keys that the scripts lack, so that one prepare request can fetch them together. */
  private findKeys(): void {
    const { lacking, world } = this;
    const isAnyKey = lacking.some(({ operation, entries }) => operation.count > entries.length);
    for (const task of lacking) {
      pinAdded(task, world.store);
      task.confirmed = false;
      this.again.push(task);
    }
    if (!isAnyKey) return;
    const obtains = lacking.map(({ operation }) => operation.obtain);
    this.dryRun(lacking, world.elapsedMs() + BATCH_MS);
    for (const [i, { operation }] of lacking.entries()) operation.obtain = obtains[i];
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
    const isJoint = task.operation.request.isJoint === true;
    // The round proposes every key that the task has read, so the round's outcome also confirms those reads.
    if (entries.every((entry) => this.written.has(entry))) {
      task.decided = true;
      this.waiting.push(task);
    } else if (
      !confirmed ||
      (!isJoint && entries.some((entry) => !stateOf(entry).heard && !this.written.has(entry)))
    ) {
      task.confirmed = false;
      task.readsOnly = true;
      task.passedOver = true;
      this.again.push(task);
    } else {
      // Write again the records that are not yet safe to show (see `LeaseReads`), so that no later read can
      // miss what this task returns.
      const unstable = entries.filter((entry) => stateOf(entry).unstable && !this.written.has(entry));
      // A request that uses the register only for atomicity (`isJoint`) promises no more than a quorum read.
      // So it rewrites only existing records, and none if the cluster uses sloppy quorums.
      const anew = new Set(
        isJoint
          ? unstable.filter(({ record }) => !this.world.topology().sloppy && record !== null)
          : unstable,
      );
      if (this.written.size > 0 && !this.hasRoomFor(anew)) return void this.again.push(task);
      for (const entry of anew) this.touch(entry);
      this.waiting.push(task);
    }
  }
}

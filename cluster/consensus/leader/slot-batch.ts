import { stateOf } from '../../versions/index.js';
import { notApplied, pinAdded, type Task } from '../task.js';
import { BATCH_MS, Batch, GIVEN_UP, PROPOSAL_BYTES } from './batch.js';
import { TOLD_AT_ONCE } from './retry-queue.js';

/** A joint write that would add more to a proposal goes on as a plain write, whose records travel in pieces. In bytes. */
const MAX_JOINT_BYTES = 4 << 20;

/** A batch of one slot. Its operations are in no order among each other, and what they have read is proposed with what they have written. */
export class SlotBatch extends Batch {
  /** Others have changed first what they wanted to change. They are told later. */
  readonly beaten: Task[] = [];
  /** They have run, lacked something, and left no trace. They are among `again`. */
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
    this.writeJournals();
    this.findKeys();
    const later = new Set(idle.filter((task) => this.isBeaten(task)).slice(TOLD_AT_ONCE));
    this.beaten.push(...later);
    // What is only read may have to go with the round as well.
    const most = this.bytes + PROPOSAL_BYTES;
    for (const task of idle) {
      if (later.has(task)) continue;
      if (this.bytes < most) this.place(task);
      else this.again.push(task);
    }
    this.again.push(...tasks.slice(next));
    for (const task of this.lacking) this.state.lacks(task);
  }

  /** The first try of a step has come late: its sender has sent it again, or waits no longer. */
  private isOutdated({ operation }: Task): boolean {
    const id = operation.request.step?.id;
    if (id === undefined) return false;
    const journal = this.journalOf(id);
    return !journal.admits(id) || journal.hasRun(id.number);
  }

  /** Runs the task. False: it has written nothing. */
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
      this.world.end(task, notApplied('ERR it is too large for one proposal', operation));
      return true;
    }
    this.waiting.push(task);
    if (request.step === undefined) return true;
    const journal = this.journalOf(request.step.id);
    journal.trim();
    this.noteAnswer(operation, journal, true);
    return true;
  }

  /** The keys that scripts lack are asked for in one question, not in one each. */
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

  /** Somebody else has written what it wanted to write. Where nobody has, all are told together: there is no next round to lose. */
  private isBeaten({ operation, entries }: Task): boolean {
    return operation.isWrite && entries.some((entry) => this.written.has(entry));
  }

  private place(task: Task): void {
    const { confirmed, entries } = task;
    const isJoint = task.operation.request.isJoint === true;
    // What it has seen is proposed here, or is what the proposed takes the place of.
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
      // Whoever reads next must not miss what is told.
      const unstable = entries.filter((entry) => stateOf(entry).unstable && !this.written.has(entry));
      // As with a quorum read, that holds only of records, and not in a sloppy cluster.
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

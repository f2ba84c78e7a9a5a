import { ONLY_GROUP } from '../../ring/index.js';
import { type Failure, OUT_OF_TURN, type StepId } from '../../rpc/index.js';
import { IN_OWN_KEY, type Journal } from '../journal.js';
import { bytesToSend } from '../proposal.js';
import { notApplied, pinAdded, type Task } from '../task.js';
import { BATCH_MS, Batch, GIVEN_UP, MAX_PROPOSAL_BYTES, PROPOSAL_BYTES } from './batch.js';

/** A round takes about a millisecond for this many bytes. A batch may run that much longer to save a round. */
const ROUND_BYTES_PER_MS = 25_000;

/**
 * A batch of the only group. All its operations, readers too, have the outcome of the batch.
 *
 * Promise: a step runs only behind the one before it on its connection.
 */
export class GroupBatch extends Batch {
  /** By journal: the numbers of steps that wait in their places. */
  private held: Map<number, Set<number>> | undefined;
  private lacksKeys = false;

  run(): void {
    const untilMs = this.begunMs + BATCH_MS;
    const { tasks, world } = this;
    let next = 0;
    while (next < tasks.length && this.bytes < PROPOSAL_BYTES && world.elapsedMs() <= untilMs)
      this.runTask(tasks[next++]);
    // Further changes of a long value would each send all of it again. In this batch they add next to nothing.
    const mostBytes = Math.min(this.bytes + PROPOSAL_BYTES, MAX_PROPOSAL_BYTES / 2);
    const lastMs = untilMs + this.bytes / ROUND_BYTES_PER_MS;
    while (
      next < tasks.length &&
      this.bytes < mostBytes &&
      this.rewrites(tasks[next]) &&
      world.elapsedMs() <= lastMs
    )
      this.runTask(tasks[next++]);
    while (next < tasks.length) this.again.push(tasks[next++]);
    if (this.lacksKeys) this.dryRun(this.again, this.world.elapsedMs() + BATCH_MS);
    this.trimJournals();
  }

  protected trimJournals(): void {
    for (const [name, journal] of this.state.journals)
      if (this.state.journalEntries.has(name)) journal.trim();
  }

  /** Whether the task writes one key, whose long value the batch proposes already. */
  private rewrites({ operation, entries }: Task): boolean {
    const proposed = operation.isWrite && entries.length === 1 ? this.written.get(entries[0]) : undefined;
    return proposed !== undefined && bytesToSend(proposed) >= PROPOSAL_BYTES;
  }

  protected runTask(task: Task): void {
    const { operation } = task;
    const id = operation.request.step?.id;
    if (task.isHeld || (id !== undefined && this.held?.get(id.journal)?.has(id.after)))
      return this.hold(task, id);
    task.replay = undefined;
    const journal = id && this.journalOf(id);
    if (id !== undefined && this.isDecided(task, id, journal!)) return;
    const refusal = this.refusal(task) ?? this.unreachable(task);
    if (refusal !== null) return this.world.end(task, refusal);
    // It may have waited, and must not find a key alive that an operation before it has found expired.
    operation.request.now = this.world.now();
    operation.obtain = null;
    const wrote = this.runOne(task);
    if (operation.obtain !== null) {
      pinAdded(task, this.world.store);
      this.lacksKeys ||= !task.entries.every(this.state.knows);
      this.state.lacks(task);
      return this.hold(task, id);
    }
    this.waiting.push(task);
    if (journal !== undefined) this.noteAnswer(operation, journal, wrote);
  }

  /** Whether the journal says what becomes of the step, so that it does not run. */
  private isDecided(task: Task, id: StepId, journal: Journal): boolean {
    if (!journal.admits(id)) {
      this.world.end(task, GIVEN_UP);
      return true;
    }
    const answer = journal.answerOf(id.number);
    task.replay = answer === IN_OWN_KEY ? this.longAnswerOf(id) : answer;
    if (answer === IN_OWN_KEY && task.replay === undefined) {
      task.needsAnswer = true;
      task.operation.obtain = (done) => done();
      this.state.lacks(task);
      this.hold(task, id);
      return true;
    }
    if (task.replay !== undefined) {
      if (id.isRetry) journal.keep(id.number);
      this.waiting.push(task);
      return true;
    }
    const isTooEarly = task.operation.isWrite && journal.isDropped(id.after);
    if (id.after === 0 || (journal.hasRun(id.after) && !isTooEarly)) return false;
    this.world.move(task, GIVEN_UP, OUT_OF_TURN);
    return true;
  }

  /** A level above a majority. */
  private unreachable({ operation }: Task): Failure | null {
    if (operation.needed === 0) return null;
    const live = this.world.topology().liveReplicas(ONLY_GROUP);
    if (live >= operation.needed) return null;
    return notApplied(`NOQUORUM ${live} of ${operation.needed} needed replicas are reachable`, operation);
  }

  private hold(task: Task, id: StepId | undefined): void {
    this.again.push(task);
    if (id === undefined) return;
    this.held ??= new Map();
    const numbers = this.held.get(id.journal) ?? new Set();
    this.held.set(id.journal, numbers.add(id.number));
  }
}

import type { AskAnswer } from '../register-wire.js';
import { isRead, type Task } from '../task.js';
import { GroupBatch } from './group-batch.js';
import { PreparePhase } from './prepare-phase.js';
import type { Ask } from './rounds.js';

// Reads of an unsharded cluster wait for no disk, as with Raft's ReadIndex (Ongaro 2014, section 6.4). They run on the chosen records, also while a
// round is under way, and are answered once a majority has shown that this node still led after they ran.

/** Runs the reads among its tasks that no pending write comes before, on their keys or on their connection. The others keep their places. */
export class ReadBatch extends GroupBatch {
  protected override runTask(task: Task): void {
    if (!this.mayRunEarly(task)) return void this.again.push(task);
    super.runTask(task);
    const id = task.operation.request.step?.id;
    const note = id && this.journalOf(id).noteOf(id.number);
    if (note !== undefined) note.isEarly = true;
  }

  /** The waiting writes must not run, not even dry. */
  protected override dryRun(): void {}

  /** A step that the reads have passed still needs the note of the step before it. */
  protected override trimJournals(): void {
    if (this.again.length === 0) super.trimJournals();
  }

  private mayRunEarly({ operation, entries }: Task): boolean {
    const { knows, journals, journalEntries } = this.state;
    if (!isRead(operation) || !entries.every(knows)) return false;
    const id = operation.request.step?.id;
    if (id === undefined) return true;
    if (id.isRetry || !(journals.has(id.journal) || knows(journalEntries.get(id.journal)!))) return false;
    const journal = this.journalOf(id);
    return !journal.hasRun(id.number) && (id.after === 0 || journal.noteOf(id.after)?.isEarly === true);
  }
}

/**
 * Asks for the promise of a ballot that was chosen already. A replica refuses that from memory, and names its present promise. If this is the leader's
 * own, the replica has promised no rival.
 */
export class LeaseCheck extends PreparePhase {
  protected override take(ask: Ask, peer: number, answer: AskAnswer): void {
    const isLoyal = answer.promised.proposer === ask.ballot.proposer;
    super.take(ask, peer, isLoyal ? { ...answer, vote: 'yes' } : answer);
  }
}

import { NotAtHand, type Operation, Overlay } from '../../../../cluster/replication/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { RecordEntry } from '../../../../storage/records/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import { CommandError, isError, Refusal, type ReplyBytes } from '../../../protocol/resp/index.js';
import type { QueuedCommand } from '../../../services/client/index.js';
import type { AtomicRun } from '../atomic-run.js';
import { ScriptPace } from '../scripts/script-pace.js';
import { ScriptRun } from '../scripts/script-run.js';
import type { WorkingSet } from '../working-set.js';

/** The outcome of a turn after which the attempt has yet to finish. */
export const PAUSED = Symbol('paused');

/** `NotAtHand` means that the attempt lacked data and was dropped. It and a `Failure` leave no writes. */
export type AttemptEnd = ReplyBytes[] | Failure | NotAtHand;

/**
 * The overlay of a trial run, which shows whether RingKV would refuse a command of a transaction. It is never
 * committed. A trial is needed if the transaction's writes cannot all be held back until its end: it runs in
 * pieces, or has keyless commands, which act at once and see earlier writes.
 */
export class Trial extends Overlay<KeyRecord | null> {
  /** The memory used by all pieces of the trial together. */
  workingSet: WorkingSet | undefined;
  private readonly flushed = new Set<number>();

  override read(entry: RecordEntry): KeyRecord | null | undefined {
    const record = super.read(entry);
    return record === undefined && this.flushed.has(entry.db) ? null : record;
  }

  /** Simulates a flush: the rest of the trial sees these stored databases as emptied. */
  flush(dbs: readonly number[]): void {
    for (const db of dbs) this.flushed.add(db);
    this.forEach((_, entry) => {
      if (dbs.includes(entry.db)) this.write(entry, null);
    });
  }
}

/**
 * One attempt to run the commands of a transaction, or a single script or SORT, on an overlay. Most attempts
 * finish in one turn. One with a script can pause, and is then continued by a `LongAttempt`.
 */
export class ExecAttempt {
  readonly overlay: Overlay<KeyRecord | null>;
  /** Undefined if there is no script. */
  readonly pace: ScriptPace | undefined;
  /** The script that has begun and not finished. */
  script: ScriptRun | undefined;
  /** The index of the next command among the queued ones. */
  private next = 0;
  private readonly replies: ReplyBytes[] = [];

  constructor(
    private readonly run: AtomicRun,
    private readonly operation: Operation,
    readonly trial?: Trial,
  ) {
    this.overlay = new Overlay(trial);
    const hasScript = run.withKeys.some(({ row }) => row.isScript);
    this.pace = hasScript ? new ScriptPace(run, operation, run.executor.server.scripts.long) : undefined;
  }

  /** Runs commands until all have their replies, or until a script pauses. */
  goOn(): AttemptEnd | typeof PAUSED {
    const { stats } = this.run.executor.server;
    const { hits, misses } = stats;
    try {
      return this.operation.runOn(this.overlay, () => this.runCommands());
    } catch (thrown) {
      if (!(thrown instanceof CommandError)) throw thrown;
      return Failure.parse(thrown.message);
    } finally {
      if (this.trial !== undefined) Object.assign(stats, { hits, misses });
    }
  }

  private runCommands(): ReplyBytes[] | typeof PAUSED {
    const { run, trial } = this;
    for (const { queued } = run.input; this.next < queued.length; this.next++) {
      const command = queued[this.next];
      if (command.row.isFlush && trial !== undefined) this.tryFlush(command, trial);
      // An attempt may be dropped, so it leaves out the keyless commands, whose effects cannot be undone.
      if (!command.row.hasKeys) continue;
      const reply = command.row.isScript ? this.runScript(command) : this.runCommand(command);
      if (reply === undefined) return PAUSED;
      this.take(command, reply);
    }
    if (trial !== undefined) run.workingSet.measureDrafts(this.operation);
    return this.replies;
  }

  private tryFlush({ row, db }: QueuedCommand, trial: Trial): void {
    const { physical } = this.run;
    this.overlay.commit();
    if (row.spec.name === 'flushall') trial.flush(physical);
    else if (row.spec.name === 'flushdb') trial.flush([physical[db]]);
  }

  private runCommand(command: QueuedCommand): ReplyBytes | undefined {
    try {
      return this.run.runCommand(command);
    } catch (thrown) {
      if (this.pace?.waitsFor(thrown)) return undefined;
      throw thrown;
    }
  }

  private runScript(command: QueuedCommand): ReplyBytes | undefined {
    try {
      this.script ??= new ScriptRun(this.run, command, this.pace!);
      const reply = this.script.goOn();
      if (reply !== undefined) this.script = undefined;
      return reply;
    } catch (thrown) {
      this.script = undefined;
      if (thrown instanceof NotAtHand || thrown instanceof Refusal) throw thrown;
      const { message } = thrown as Error;
      throw new CommandError(`ERR the script was aborted (${message}); nothing of it was applied`);
    }
  }

  /** Counts a command's reply against the memory limit, and keeps it. */
  private take({ row }: QueuedCommand, reply: ReplyBytes): void {
    const { workingSet, input } = this.run;
    if (typeof reply === 'string') workingSet.replied(reply.length);
    else for (const { length } of reply) workingSet.replied(length);
    // The command comes from `ringkv import --follow`, and the source Redis ran it without an error. Refuse
    // the whole batch, so that the importer's position does not advance past it.
    if (input.settings.isFollower && isError(reply))
      throw new Refusal(`${String(reply).slice(1, -2)} (in ${row.spec.name.toUpperCase()})`);
    if (this.trial === undefined) this.replies.push(reply);
  }
}

import { Failure } from '../../../../cluster/rpc/index.js';
import type {
  ClientState,
  ExecDone,
  ExecOutcome,
  QueuedCommand,
  ScriptReport,
} from '../../../connections/client/index.js';
import { isError, Refusal, type ReplyBytes } from '../../../connections/resp/index.js';
import {
  type Asked,
  JoinedCommands,
  type LongScript,
  type ScriptCalls,
  type ScriptThread,
  UNKILLABLE,
} from '../../../scripts/index.js';
import { TURN_USED_UP } from '../call-codec.js';
import { ExecRun } from '../transactions/exec-run.js';
import { OptimisticRun, RunAborted } from './optimistic-run.js';
import { ENDED, finalReply, type Prepared, prepareScript } from './script-run.js';
import type { ScriptTrace } from './script-trace.js';

/**
 * The most attempts that a long script gets after `busy-reply-threshold` has passed, if other clients keep
 * changing its keys.
 */
const MOST_TRIES = 3;
const SPOILED =
  'TRYAGAIN this long-running script was aborted, because its keys changed during every attempt to run it: retry when they are written less often, or make the script shorter';
const IN_PART = 'a part of the script may have been applied';
/** A batch of a script's commands yields the main thread after this many ms. */
const TURN_MS = 8;

/**
 * Thrown if a batched command fails. The script has already continued without seeing the error, so it must
 * run again without batches.
 */
class BatchFailed extends Error {}

/**
 * Passes the outcome of a run to `done`. If the run exceeded its time on the main thread, restarts it as a
 * long script instead.
 */
export function finishOrRunLong(
  run: ExecRun,
  outcome: ExecOutcome,
  reports: readonly ScriptReport[] | undefined,
  done: ExecDone,
): void {
  if (outcome === TURN_USED_UP) run.executor.server.scripts.long.add(new LongScriptRun(run, done));
  else done(outcome, reports);
}

/**
 * Runs a slow script, or a transaction with one, optimistically on the client's node, with Lua in a worker
 * thread. The writes are collected, and then applied as a transaction that watches every key that the script
 * touched.
 *
 * The script takes effect atomically, on records that are unchanged since it read them, or not at all.
 */
class LongScriptRun implements LongScript {
  readonly client: ClientState;
  argv: readonly string[];
  isFunction: boolean;
  private thread: ScriptThread | undefined;
  /** The error line to end the script with once it has been killed, and null until then. */
  private end: string | null = null;
  private isApplying = false;
  private mayBatch = true;
  /** The script reports of the attempt that took effect. */
  private reports: readonly ScriptReport[] | undefined;

  constructor(
    private readonly first: ExecRun,
    private readonly done: ExecDone,
  ) {
    const script = first.input.queued.find(({ row }) => row.isScript)!;
    this.client = first.input.client;
    this.argv = script.argv;
    this.isFunction = callsFunction(script);
  }

  async run(): Promise<() => void> {
    const outcome = await this.tryAll()
      .catch((thrown: Error) => this.withoutBatches(thrown))
      .catch((thrown: Error) => Failure.parse(this.failure(thrown)));
    await this.thread?.close();
    return () => this.answer(outcome);
  }

  kill(line: string): string | null {
    if (this.isApplying) return UNKILLABLE;
    this.end ??= line;
    this.thread?.interrupt();
    return null;
  }

  private endIfKilled(): void {
    if (this.end !== null) throw new RunAborted();
  }

  private async withoutBatches(thrown: Error): Promise<ExecOutcome> {
    if (!(thrown instanceof BatchFailed)) throw thrown;
    await this.thread?.close();
    this.thread = undefined;
    this.mayBatch = false;
    return this.tryAll();
  }

  private failure(thrown: Error): string {
    if (this.end !== null) return this.end;
    if (thrown instanceof Refusal) return thrown.message;
    if (thrown instanceof RunAborted) return `${thrown.message}; ${ENDED}`;
    return `ERR the script was aborted (${thrown.message}); ${this.isApplying ? IN_PART : ENDED}`;
  }

  /**
   * Replies to the client. A transaction's commands without keys run at this point, as they do after a
   * forwarded transaction.
   */
  private answer(outcome: ExecOutcome): void {
    if (outcome === null || outcome instanceof Failure) return this.done(outcome);
    const { executor, input } = this.first;
    new ExecRun(executor, { ...input, watches: [] }, executor.server.nowMs(), this.done).startWith(
      outcome,
      this.reports,
    );
  }

  private async tryAll(): Promise<ExecOutcome> {
    const { first } = this;
    const { long } = first.executor.server.scripts;
    for (let tries = 0, isFirst = true; tries < MOST_TRIES; isFirst = false) {
      if (long.isOverdue) tries++;
      const run = new OptimisticRun(first, isFirst);
      try {
        await run.fetch(run.declared);
        if (run.hasWatchedChange) return null;
        const replies: ReplyBytes[] = [];
        for (const command of first.withKeys) replies.push(await this.runCommand(run, command));
        this.endIfKilled();
        const outcome = run.hasExpiredFields ? null : await long.waitFor(() => this.apply(run));
        if (outcome === null) continue;
        if (outcome instanceof Failure) return outcome;
        run.countCalls();
        this.reports = run.reports;
        return replies;
      } finally {
        run.release();
      }
    }
    throw new RunAborted(SPOILED);
  }

  private async runCommand(run: OptimisticRun, command: QueuedCommand): Promise<ReplyBytes> {
    const { resp } = run.input.settings;
    if (!command.row.isScript) return run.retryUntilLoaded(() => run.runCommand(command));
    const call = run.takeFrame(command);
    const trace = run.newTrace();
    const prepared = await run.retryUntilLoaded(() => prepareScript(run, call, trace));
    if (typeof prepared === 'string') {
      call.reply.error(prepared);
      return call.reply.take();
    }
    this.endIfKilled();
    this.argv = command.argv;
    this.isFunction = callsFunction(command);
    const { program, input, calls } = prepared;
    this.thread ??= call.server.scripts.long.startThread();
    const job = { source: program.source, input, resp, mayBatch: this.mayBatch };
    const end = await this.thread.run(job, (asked) =>
      'batch' in asked ? this.serveBatch(run, calls, trace, asked.batch) : serve(run, calls, asked),
    );
    if ('reply' in end) return finalReply(end.reply, trace, call.server);
    this.end = `${this.end}${end.place}`;
    throw new RunAborted();
  }

  private async serveBatch(
    run: OptimisticRun,
    calls: Prepared['calls'],
    trace: ScriptTrace,
    batch: readonly string[][],
  ): Promise<string> {
    const { server } = run.executor;
    const joined = new JoinedCommands();
    const { caller } = run.input;
    const mayJoin = !server.keyEvents.isOn && !caller?.isMonitored && !caller?.renames.length;
    const commands = batch
      .filter((argv) => !(mayJoin && joined.join(argv)))
      .flatMap((argv) => {
        const pieces = joined.piecesOf(argv);
        for (let i = pieces.length; i < joined.countOf(argv); i++) trace.counts.ran(server.table.find(argv)!);
        return pieces;
      });
    const { count } = run.keys;
    await run.prefetch(commands, calls.db);
    const serveAll = (): Promise<string> => this.serveAll(run, calls, commands);
    // Time spent on new keys does not count towards BUSY, because they cost far more here than in Redis.
    // Memory bounds their number, so an endless loop still causes BUSY.
    return run.keys.count > count ? server.scripts.long.waitFor(serveAll) : serveAll();
  }

  private async serveAll(
    run: OptimisticRun,
    calls: ScriptCalls,
    commands: readonly string[][],
  ): Promise<string> {
    const { server, work } = run.executor;
    let turnEnd = server.preciseNow() + TURN_MS;
    for (const argv of commands) {
      // Skip the rest of the batch if the script was killed. Lua notices the kill at its next time check.
      if (this.end !== null) break;
      if (isError(await serve(run, calls, { argv, resp: 2 }))) throw new BatchFailed();
      if (server.preciseNow() < turnEnd) continue;
      await new Promise<void>((resolve) => work.soon(resolve));
      turnEnd = server.preciseNow() + TURN_MS;
    }
    return '';
  }

  /** Applies the run's writes. Returns null if a key has changed since the run read it. */
  private async apply(run: OptimisticRun): Promise<ExecOutcome> {
    const { executor, input, publishes, reads } = run;
    // A read-only script needs no transaction, and its keys may be in any slots. Just check that they are
    // unchanged.
    if (!run.isWrite && !run.serial) return (await run.isCurrent()) ? [] : null;
    const exec = run.newCall({ argv: ['exec'], row: executor.server.table.none, db: 0 });
    exec.now = executor.server.nowMs();
    exec.startedAt = executor.server.preciseNow();
    exec.takeLevels(input.settings);
    const effects = await run.effectsInPieces();
    this.endIfKilled();
    this.isApplying = true;
    const outcome = await new Promise<ExecOutcome>((resolve) =>
      input.client.transaction.place(exec, [...effects, ...publishes], reads, resolve),
    );
    this.isApplying = false;
    const failed = outcome instanceof Failure ? undefined : outcome?.find(isError);
    return failed === undefined
      ? outcome
      : Failure.parse(`${String(failed).slice(1).split(/;|\r/)[0]}; ${IN_PART}`);
  }
}

async function serve(
  run: OptimisticRun,
  calls: ScriptCalls,
  asked: Exclude<Asked, { batch: unknown }>,
): Promise<string> {
  if ('check' in asked) return calls.check(asked.check);
  if ('text' in asked) {
    calls.log(asked.level, asked.text);
    return '';
  }
  calls.resp = asked.resp;
  const { length } = run.publishes;
  // Copy the arguments for each attempt, because looking up a renamed command overwrites its name.
  const reply = await run.retryUntilLoaded(() => calls.command([...asked.argv]));
  if (run.publishes.length > length) run.keep(asked.argv);
  // Drop the cached answers of keyless commands: a long script never replays this command.
  run.needs.answers.clear();
  return reply;
}

function callsFunction({ row }: QueuedCommand): boolean {
  return row.spec.name.startsWith('fcall');
}

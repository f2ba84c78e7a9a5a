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

/** Tries that others may spoil once `busy-reply-threshold` has passed. */
const MOST_TRIES = 3;
const SPOILED = 'TRYAGAIN the keys of a long script changed during every attempt to run it';
const IN_PART = 'a part of the script may have been applied';
/** A batch keeps the node's thread for so long at a time, ms. */
const TURN_MS = 8;

/** A command of a batch has failed, and the script has gone on without its error. */
class BatchFailed extends Error {}

/** Tells `done` how a run for a client of this node has ended, unless it has taken too long: then it goes on as a long script. */
export function endOrGoOn(
  run: ExecRun,
  outcome: ExecOutcome,
  reports: readonly ScriptReport[] | undefined,
  done: ExecDone,
): void {
  if (outcome === TURN_USED_UP) run.executor.server.scripts.long.add(new LongScriptRun(run, done));
  else done(outcome, reports);
}

/**
 * A script, or a transaction with scripts, that has turned out to take long. It runs optimistically on its client's node, with Lua in another thread. What it would
 * write is then applied as a transaction that watches every key it has touched.
 *
 * Promise: it takes effect in one step, on records that are as it has seen them, or not at all.
 */
class LongScriptRun implements LongScript {
  readonly client: ClientState;
  argv: readonly string[];
  isFunction: boolean;
  private thread: ScriptThread | undefined;
  /** The error line that it is to end with. */
  private end: string | null = null;
  private isApplying = false;
  private mayBatch = true;
  /** Of the try that has taken effect. */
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
    return `ERR the script ended with ${thrown.message}; ${this.isApplying ? IN_PART : ENDED}`;
  }

  /** The commands without keys run as in any transaction that has run elsewhere. */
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
    if (!command.row.isScript) return run.patiently(() => run.runCommand(command));
    const call = run.takeFrame(command);
    const trace = run.newTrace();
    const prepared = await run.patiently(() => prepareScript(run, call, trace));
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
    if ('reply' in end) return finalReply(end.reply, trace);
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
    // New keys cost far more here than in Redis. Memory bounds their number, so an endless loop still causes BUSY.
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
      // A script that is killed learns of it at its next look at the clock.
      if (this.end !== null) break;
      if (isError(await serve(run, calls, { argv, resp: 2 }))) throw new BatchFailed();
      if (server.preciseNow() < turnEnd) continue;
      await new Promise<void>((resolve) => work.soon(resolve));
      turnEnd = server.preciseNow() + TURN_MS;
    }
    return '';
  }

  /** Null: a key has changed. */
  private async apply(run: OptimisticRun): Promise<ExecOutcome> {
    const { executor, input, publishes, reads } = run;
    // It only reads, and its keys may be in any slots.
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
  // A copy for each try: a renamed command gets its own name in it.
  const reply = await run.patiently(() => calls.command([...asked.argv]));
  if (run.publishes.length > length) run.keep(asked.argv);
  // It never runs again with these answers.
  run.needs.answers.clear();
  return reply;
}

function callsFunction({ row }: QueuedCommand): boolean {
  return row.spec.name.startsWith('fcall');
}

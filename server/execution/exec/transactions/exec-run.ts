import { askAgain, NotAtHand, Operation } from '../../../../cluster/replication/index.js';
import { slotOf } from '../../../../cluster/ring/index.js';
import { Failure, type Lanes } from '../../../../cluster/rpc/index.js';
import { largeSiblings } from '../../../../storage/records/index.js';
import type {
  ExecDone,
  ExecOutcome,
  QueuedCommand,
  ScriptReport,
} from '../../../connections/client/index.js';
import { CommandError, isError, Refusal, type ReplyBytes } from '../../../connections/resp/index.js';
import { DraftReads } from '../../../messaging/tracking/index.js';
import { ScriptNeeds, ScriptTimeout } from '../../../scripts/index.js';
import { SMALL_STEP_KEYS } from '../../../settings/config/index.js';
import { hasPeers, withInternal } from '../../call/index.js';
import { isSerial, type KeyRef } from '../../table/index.js';
import { AtomicRun, type RunInput } from '../atomic-run.js';
import { decodeAnswer, encodeExec, encodeOutcome, GARBLED, TURN_USED_UP } from '../call-codec.js';
import { replyingTo } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { isJoint, retryAsPlainRead } from '../joint.js';
import type { Routable } from '../routable.js';
import { routeAnySize } from '../router.js';
import { KeyGuess } from '../scripts/dry-run.js';
import { callerToForward } from '../scripts/script-caller.js';
import { endOfScript, runScript } from '../scripts/script-run.js';
import { LoadedValues, stepBytes, valuesRefusal } from '../step-memory.js';
import { WorkingSet } from '../working-set.js';
import { Trial } from './trial.js';

/**
 * After a script has restarted this many times for missing data, its next keys are predicted. Most scripts
 * miss only a key or two.
 */
const GUESS_AFTER = 4;
/**
 * A script is restarted in a worker thread, as a long script, once its attempts together have taken this many
 * times the limit for one run on the main thread.
 */
const TURNS = 2;
/** The outcome of a trial, or of a run that has put its replies directly into `replies`. */
const NO_REPLIES: ReplyBytes[] = [];
/** Commands that can create a long string from short arguments, by padding it. */
const PADS: ReadonlySet<string> = new Set(['setbit', 'setrange', 'bitfield']);
const OUT_OF_TIME = new NotAtHand();

/**
 * Runs the commands of an EXEC, or a single script or SORT, atomically on all their records at once. In a
 * cluster the run is linearizable if a key is watched or one of its commands is linearizable. A `Refusal` of
 * one command aborts the run, and nothing is applied.
 */
export class ExecRun extends AtomicRun implements Routable {
  doubtful = false;
  /**
   * Called once the commands have run. `aborted` is true if they were skipped because a watched key had
   * changed.
   */
  hasRun: (aborted: boolean) => void = () => {};
  /** Routes and starts the next attempt, after a script has turned out to need more keys. */
  begin: (run: ExecRun) => void = (run) => run.start();
  /**
   * The trial that this run is a piece of, or null. A trial only tests whether a command would be refused, so
   * the run writes nothing and has no replies.
   */
  trial: Trial | null = null;
  draftReads: DraftReads | undefined;
  readonly isKeyless: boolean;
  private readonly mayReach: boolean;
  /**
   * The outcome of the last attempt. It has replies only for the commands with keys. `NotAtHand` means that
   * the attempt lacked data and had no effect.
   */
  private outcome: ExecOutcome | NotAtHand = NO_REPLIES;
  private readonly replies: ReplyBytes[] = [];
  /** The reports of scripts that ran on another node. */
  private remoteReports: readonly ScriptReport[] | undefined;
  /** The number of keyless commands that have not replied yet, plus one for all commands with keys. */
  private unfinished = 1;
  /** The total size of the values that scripts have loaded. */
  private reached: LoadedValues | undefined;

  constructor(
    executor: ExecHost,
    input: RunInput,
    now: number,
    private readonly done: ExecDone,
    physical = executor.server.physicalDatabases(),
    needs = new ScriptNeeds(),
  ) {
    super(executor, input, now, input.settings.isFollower ? withInternal(physical) : physical, needs);
    const { queued, watches, settings } = input;
    this.mayReach = queued.some(({ row }) => row.reaches);
    // A request that consists only of read-only scripts is a read, which any node can run.
    this.isWrite = !this.mayReach || queued.some(({ row }) => row.isWrite || !row.reaches);
    this.readLevel = settings.readLevel;
    this.writeLevel = settings.writeLevel;
    this.serial =
      (watches.length > 0 || queued.some(({ row, argv }) => isSerial(row, argv, settings))) &&
      hasPeers(executor.server);
    const { declared } = this;
    this.isKeyless = declared.length === 0;
    for (const ref of declared.concat(needs.keys))
      if (!this.has(ref)) this.keys.add(this.physical[ref.db], slotOf(ref.key), ref.key);
  }

  get isFollower(): boolean {
    return this.input.settings.isFollower === true;
  }

  get isTrial(): boolean {
    return this.trial !== null || this.input.settings.stage === 'trial';
  }

  /**
   * Whether the register's leader may run the request on placeholder records, to discover which keys will be
   * needed. FCALL may not be run that way, because a library could keep placeholder data in its variables.
   */
  get mayRunDry(): boolean {
    return !this.input.queued.some(({ row }) => row.spec.name.startsWith('fcall'));
  }

  get repeatable(): Routable['repeatable'] {
    return this.input.queued.some(({ row }) => row.isWrite) ? 'no' : 'reads';
  }

  /** Encodes only the commands with keys for forwarding. Those without keys run on the client's node. */
  encode(): string | undefined {
    const { settings, watches } = this.input;
    const caller = callerToForward(this.input);
    const sent = this.isJoint ? { ...settings, stage: 'joint' as const } : settings;
    return encodeExec(sent, watches, this.withKeys, caller);
  }

  answered(answer: string): void {
    this.executor.largeSteps.end(this);
    const { outcome, reports } = decodeAnswer(answer);
    this.isJoint = false;
    if (outcome instanceof Failure) this.finish(outcome);
    else if (outcome === null || this.isTrial) this.done(outcome);
    else if (outcome.length !== this.withKeys.length) this.done(GARBLED);
    else this.startWith(outcome, reports);
  }

  wholeAnswer(): string | null {
    return this.outcome instanceof NotAtHand ? null : encodeOutcome(this.outcome, this.reports);
  }

  /** Sends this run through its slot's register, only to access its keys at one moment. See `joint.ts`. */
  makeJoint(): void {
    this.serial = true;
    this.isJoint = true;
  }

  get mayBeJoint(): boolean {
    const { keys } = this;
    return (
      keys.count > 1 &&
      keys.inOneSlot &&
      !this.isTrial &&
      isJoint(this.executor.node, this, keys.slot, keys.count)
    );
  }

  /** Starts the run on this node, or forwards it to its coordinator. */
  route(lanes?: Lanes): void {
    routeAnySize(this.executor, this, this.withKeys, lanes);
  }

  /**
   * Starts the run on this node. A step goes to the coordinator even if it has no keys yet, because it needs
   * the reply log.
   */
  start(): void {
    if (this.keys.count > 0 || this.step !== undefined) return this.executor.coordinator.begin(this);
    this.run(new Operation(this, this.executor.coordinator));
    this.finish(null);
  }

  /**
   * Completes a transaction whose commands with keys ran elsewhere and gave the `remote` replies. Runs the
   * keyless commands here, and merges the replies.
   */
  startWith(remote: readonly ReplyBytes[], reports?: readonly ScriptReport[]): void {
    // Discard the notifications of any attempt on this node before the request was passed on to another node.
    this.dropEffects();
    this.outcome = remote;
    this.remoteReports = reports;
    this.finish(null);
  }

  run(operation: Operation): void {
    this.operation = operation;
    this.reached = undefined;
    this.dropEffects();
    const outcome = this.hasWatchedChange ? null : this.runAttributed();
    this.outcome = outcome;
    if (outcome instanceof NotAtHand) return this.waitInPlace(operation, outcome);
    this.executor.server.crossSlot.step(this);
    this.hasRun(outcome === null);
  }

  private dropEffects(): void {
    this.notices = null;
    this.publishes.length = 0;
    this.traces.length = 0;
  }

  /**
   * Runs the commands, and marks the writes of scripts as such, because CLIENT TRACKING treats them
   * differently from a client's own writes.
   */
  private runAttributed(): ExecOutcome | NotAtHand {
    const { client, queued } = this.input;
    const isScripted =
      client.tracking !== null && queued.some(({ row, isOfScript }) => row.isScript || isOfScript);
    return isScripted ? this.executor.server.tracking.scripted(() => this.runWhole()) : this.runWhole();
  }

  /**
   * Keeps the run's place in the register's queue while its missing data is fetched, so that no later command
   * of its connection overtakes it.
   */
  private waitInPlace(operation: Operation, lacks: NotAtHand): void {
    if (!operation.mayWait || lacks === OUT_OF_TIME) return;
    // A read that uses the register only to see its keys at one moment (see `joint.ts`) does not wait here if
    // it needs a key of another slot. It falls back to a plain read.
    if (this.isJoint && this.needs.keys.some(({ key }) => slotOf(key) !== this.keys.slot)) return;
    for (const ref of this.needs.keys)
      if (!this.has(ref)) operation.addKey(this.physical[ref.db], slotOf(ref.key), ref.key);
    operation.obtain = lacks.obtain;
  }

  finish(failure: Failure | null): void {
    this.executor.largeSteps.end(this);
    if (failure !== null && retryAsPlainRead(this.executor.coordinator, this, failure)) return;
    if (failure !== null) return this.done(this.doubtful ? failure.doubted() : failure);
    const { outcome } = this;
    if (outcome === OUT_OF_TIME) return this.done(TURN_USED_UP);
    if (outcome instanceof NotAtHand) return outcome.obtain(() => this.follow());
    if (outcome === null || outcome instanceof Failure || this.isTrial) return this.done(outcome);
    this.countCalls();
    let told = 0;
    for (const command of this.publishes) {
      while (told < command.behind) this.notices![told++]();
      this.newCall(command).runWithoutKeys();
    }
    if (outcome.length === this.input.queued.length) this.done(outcome, this.remoteReports ?? this.reports);
    else {
      if (outcome !== NO_REPLIES) this.runAll(outcome);
      this.finishOne();
    }
    for (const tell of this.notices?.slice(told) ?? []) tell();
  }

  /**
   * Runs all commands. Their writes are held back as drafts if the request is linearizable or has a script or
   * SORT. If a command may be refused, drafts or an earlier trial run ensure that a refusal leaves no writes.
   */
  private runWhole(): ExecOutcome | NotAtHand {
    const { queued } = this.input;
    const { server } = this.executor;
    this.workingSet.clear();
    if (this.serial) this.workingSet.ofKeys = stepBytes(this.keys.count, 0);
    if (this.isTrial) return this.runTrial(this.trial ?? new Trial());
    const mayBeRefused =
      queued.some(({ row }) => row.mayBeRefused) || (this.hold === undefined && this.hasLargeValue);
    // A draft may run several times, so it leaves out the keyless commands, whose effects must not be
    // repeated.
    if (this.mayReach || this.serial || (mayBeRefused && queued.every(({ row }) => row.hasKeys)))
      return this.runAsDraft(() => this.withKeys.map((command) => this.replyTo(command)));
    // A piece of a long EXEC needs no trial here, because `LongExec` has run one.
    const outcome = mayBeRefused && this.hold === undefined ? this.runTrial(new Trial()) : NO_REPLIES;
    this.workingSet = new WorkingSet(server, false);
    if (outcome === NO_REPLIES) this.runAll();
    return outcome;
  }

  /**
   * Whether a key holds a large value, or a command may create a long string. Then even string commands may
   * be refused.
   */
  private get hasLargeValue(): boolean {
    if (this.input.queued.some(({ row }) => PADS.has(row.spec.name))) return true;
    return this.operation!.places.some(({ record }) => largeSiblings(record) !== undefined);
  }

  /** Runs a command that has keys, counts its reply against the memory limit, and returns the reply. */
  private replyTo(command: QueuedCommand): ReplyBytes {
    const reply = command.row.isScript ? this.runScript(command) : this.runCommand(command);
    if (typeof reply === 'string') this.workingSet.replied(reply.length);
    else for (const { length } of reply) this.workingSet.replied(length);
    // The command comes from `ringkv import --follow`, and the source Redis ran it without an error. Refuse
    // the whole batch, so that the importer's position does not advance past it.
    if (this.input.settings.isFollower && isError(reply))
      throw new Refusal(`${String(reply).slice(1, -2)} (in ${command.row.spec.name.toUpperCase()})`);
    return reply;
  }

  private runTrial(trial: Trial): ExecOutcome | NotAtHand {
    const { physical } = this;
    const operation = this.operation!;
    const { stats } = this.executor.server;
    const { hits, misses } = stats;
    trial.workingSet ??= this.workingSet;
    this.workingSet = trial.workingSet;
    const outcome = this.runAsDraft(() => {
      trial.show(operation);
      for (const command of this.input.queued) {
        const { name } = command.row.spec;
        if (command.row.hasKeys) this.replyTo(command);
        else if (name === 'flushall') trial.flush(operation, physical);
        else if (name === 'flushdb') trial.flush(operation, [physical[command.db]]);
      }
      this.workingSet.scriptValues?.measure(operation);
      trial.take(operation);
      return NO_REPLIES;
    });
    Object.assign(stats, { hits, misses });
    this.notices = null;
    return outcome;
  }

  /**
   * Runs `work` with its writes held as drafts. The register then gets each key once, and a run that is
   * refused or lacks data leaves no writes.
   */
  private runAsDraft(work: () => ReplyBytes[]): ExecOutcome | NotAtHand {
    const { needs, executor } = this;
    const startMs = executor.server.preciseNow();
    const replies = needs.isLong ? OUT_OF_TIME : this.draftOrRefuse(work);
    if (!(replies instanceof NotAtHand)) return replies;
    if (replies !== OUT_OF_TIME && ++needs.misses >= GUESS_AFTER) this.guessKeys();
    needs.spentMs += executor.server.preciseNow() - startMs;
    const { turnMs } = executor.server.scripts.long;
    needs.isLong =
      replies === OUT_OF_TIME || (this.mayTakeLong && turnMs > 0 && needs.spentMs > TURNS * turnMs);
    return needs.isLong ? OUT_OF_TIME : replies;
  }

  private draftOrRefuse(work: () => ReplyBytes[]): ExecOutcome | NotAtHand {
    try {
      return this.input.client.tracking === null ? this.operation!.runAsDraft(work) : this.draftTracked(work);
    } catch (thrown) {
      if (!(thrown instanceof CommandError)) throw thrown;
      return Failure.parse(thrown.message);
    } finally {
      this.draftReads = undefined;
    }
  }

  private draftTracked(work: () => ReplyBytes[]): ReplyBytes[] | NotAtHand {
    const { client } = this.input;
    const { tracking } = this.executor.server;
    const reads = new DraftReads(this.operation!, (key, slot) => tracking.remember(client, key, slot));
    this.draftReads = reads;
    const draft = (): ReplyBytes[] => {
      const replies = work();
      // Do not track the reads of a trial, because the client never sees their results.
      if (replies !== NO_REPLIES) reads.beforeWrites();
      return replies;
    };
    const outcome = tracking.writing(client, () => this.operation!.runAsDraft(draft));
    reads.afterWrites();
    return outcome;
  }

  /**
   * Whether a slow script may restart in a worker thread, as a long script. A piece of a long EXEC may not,
   * because that EXEC has begun to write and holds locks. Nor may a batch of `ringkv import --follow`,
   * because other threads do not know the internal key that records the importer's position.
   */
  private get mayTakeLong(): boolean {
    const { queued, settings } = this.input;
    return this.hold === undefined && !settings.isFollower && queued.some(({ row }) => row.isScript);
  }

  /**
   * Predicts the keys that a single EVAL will need. Functions are excluded, because a library could keep
   * made-up data in its variables.
   */
  private guessKeys(): void {
    const { queued } = this.input;
    if (queued.length === 1 && this.keys.count > 0 && queued[0].row.spec.name.startsWith('eval'))
      new KeyGuess(this).guess(this.operation!);
  }

  private runScript(command: QueuedCommand): ReplyBytes {
    const frame = this.takeFrame(command);
    try {
      runScript(this, frame);
    } catch (thrown) {
      if (thrown instanceof NotAtHand) throw thrown;
      if (thrown instanceof ScriptTimeout && this.mayTakeLong) throw OUT_OF_TIME;
      throw new CommandError(endOfScript(thrown));
    }
    return this.endFrame(frame);
  }

  /** Starts a new attempt, with the keys and answers that this attempt lacked. */
  private follow(): void {
    const next = new ExecRun(this.executor, this.input, this.now, this.done, this.physical, this.needs);
    next.serial = this.serial && (this.isWrite || !this.isJoint);
    next.hasRun = this.hasRun;
    next.begin = this.begin;
    next.trial = this.trial;
    askAgain(next, this, this.operation);
    this.begin(next);
  }

  /**
   * Runs the commands in order and collects their replies. If `withKeys` is given, the commands with keys
   * have already run, and these are their replies.
   */
  private runAll(withKeys?: readonly ReplyBytes[]): void {
    let taken = 0;
    for (const [i, command] of this.input.queued.entries()) {
      if (command.row.hasKeys) {
        this.replies[i] = withKeys?.[taken++] ?? this.runCommand(command);
        continue;
      }
      this.unfinished++;
      const owner = replyingTo((reply) => {
        this.replies[i] = reply;
        this.finishOne();
      });
      this.startCall(command, this.input.settings.resp, owner);
    }
  }

  private finishOne(): void {
    if (--this.unfinished === 0) this.done(this.replies, this.remoteReports ?? this.reports);
  }

  /** Throws a `Refusal` if the values that a script has loaded no longer fit into memory. */
  private expectValues({ places }: Operation): void {
    if (this.isFollower) return;
    this.reached ??= new LoadedValues();
    const refusal = valuesRefusal(this.executor.server, this.reached.sumOf(places));
    if (refusal !== null) throw refusal;
  }

  protected reach(refs: readonly KeyRef[]): void {
    if (!this.mayReach) throw new Error('a transaction touches a key it has not fetched');
    const operation = this.operation!;
    this.expectValues(operation);
    // Fetch only the first keys of a very long list at first. The size of their values predicts whether the
    // rest will fit.
    const isSample = refs.length > SMALL_STEP_KEYS && this.keys.count < SMALL_STEP_KEYS;
    if (this.serial || refs.length > SMALL_STEP_KEYS) this.expectKeys(refs.length);
    const next = isSample ? refs.slice(0, SMALL_STEP_KEYS) : refs;
    for (const ref of next) this.needs.keys.push(ref);
    for (const { db, key } of next) {
      const place = operation.reach(this.physical[db], slotOf(key), key);
      this.trial?.show(operation, place);
    }
    if (isSample) this.reach(refs.slice(SMALL_STEP_KEYS));
  }
}

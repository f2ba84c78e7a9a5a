import { TOO_LARGE } from '../../../../cluster/consensus/index.js';
import { hasLargeValue, NotAtHand, type Operation } from '../../../../cluster/replication/index.js';
import { QUORUM } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import {
  Answer,
  type Claim,
  claimOf,
  type RunStep,
  type StoreStep,
  Use,
} from '../../../../cluster/transactions/index.js';
import { expiriesOf, packStrings } from '../../../../storage/values/index.js';
import { joined, type ReplyBytes, reasonOf } from '../../../protocol/resp/index.js';
import type { ClientState, QueuedCommand } from '../../../services/client/index.js';
import type { ExecHost } from '../exec-host.js';
import { ExecRun } from '../transactions/exec-run.js';
import { loadedBytes } from '../working-set.js';
import { printsOf } from './fingerprints.js';
import { addInternalKeys, endPart, hasRun, storePart } from './queue-changes.js';
import type { Body, LookStep } from './shard-steps.js';

/** The replies of a whole part fit into any memory if its values are no longer than this. */
const SHORT_VALUE_BYTES = 2048;

type Commands = Exclude<Body, { keys: unknown }>;

/** A step of a request across shards whose body has commands, on the leader of its shard. */
abstract class CommandsStep extends ExecRun {
  /** Null while the last run has no outcome. */
  private stepAnswer: string | null = null;
  /** True if the commands have taken effect in the last run, so that their messages are due. */
  protected isApplied = false;

  constructor(
    host: ExecHost,
    protected readonly shard: number,
    step: StoreStep | RunStep | LookStep,
    request: Commands['request'],
    client: ClientState,
    private readonly reply: (answer: string) => void,
  ) {
    const now = host.server.nowMs();
    const receivedAt = now - (request.settings.waitedMs ?? 0);
    super(host, { ...request, client, alsoTakes: () => true, receivedAt }, now, () =>
      reply(this.stepAnswer!),
    );
    this.serial = true;
    this.isWrite = step.kind !== 'look';
    this.repeatable = this.isWrite ? 'no' : 'reads';
    addInternalKeys(this.keys, { shard, shards: host.node.topology.shards, step });
    this.isKeyless = false;
  }

  /** Returns the step's answer, or null if it must run again. */
  protected abstract runStep(operation: Operation): string | null;

  override run(operation: Operation): void {
    this.operation = operation;
    this.isApplied = false;
    this.stepAnswer = this.runStep(operation);
    if (!this.isApplied) this.notices = null;
  }

  /** Runs the commands, and returns their outcome as `encodeOutcome` does. */
  protected runCommands(operation: Operation): string | null {
    super.run(operation);
    return super.wholeAnswer();
  }

  /** The sender cannot reserve memory for one part alone. */
  override get mayRestartLarge(): boolean {
    return false;
  }

  override wholeAnswer(): string | null {
    return this.stepAnswer;
  }

  override finish(failure: Failure | null): void {
    if (failure !== null) this.reply(`-${failure.line}\r\n`);
    else if (this.isApplied) super.finish(null);
    else this.reply(this.stepAnswer!);
  }
}

/** Runs commands that only read, and answers with the fingerprints of their keys and their outcome. */
export class ReadPart extends CommandsStep {
  readonly claims: readonly Claim[];

  constructor(host: ExecHost, shard: number, step: LookStep, body: Commands, ...rest: Rest) {
    super(host, shard, step, body.request, ...rest);
    this.claims = step.claims;
  }

  protected runStep(operation: Operation): string | null {
    const outcome = this.runCommands(operation);
    if (outcome === null) return null;
    this.isApplied = true;
    return Answer.Done + (packStrings([printsOf(this.executor, operation), outcome]) ?? '');
  }
}

type Rest = [client: ClientState, reply: (answer: string) => void];

/** Stores a part, unless a watched key has changed, or a command fails its trial. */
export class StorePart extends CommandsStep {
  private readonly expects: ReadonlyMap<QueuedCommand, string>;
  /** The first command of the trial that has given another reply than expected: its index, and that reply. */
  private surprise: string | undefined;

  constructor(
    host: ExecHost,
    shard: number,
    readonly partStep: StoreStep,
    private readonly body: Commands,
    ...rest: Rest
  ) {
    const { request, expects } = body;
    super(host, shard, partStep, { ...request, settings: { ...request.settings, stage: 'trial' } }, ...rest);
    this.expects = new Map(expects.map(([index, reply]) => [request.queued[index], reply]));
  }

  protected runStep(operation: Operation): string | null {
    const isFirstTurn = operation.suspension === null;
    if (isFirstTurn && this.hasWatchedChange) return Answer.Declined;
    const claims = this.partStep.claims.concat(this.expiringGuards(operation));
    if (isFirstTurn && operation.parts!.objectsTo(this, claims)) return Answer.Busy;
    if (isFirstTurn) this.surprise = undefined;
    if (
      this.expects.size > 0 ||
      (this.body.isAtomic ? this.mayBeRefused : this.mayReplyAtLength(operation))
    ) {
      if (this.runCommands(operation) === null) return null;
      if (this.outcome instanceof Failure) return `-${this.outcome.line}\r\n`;
      if (this.outcome === null) return Answer.Declined;
      if (this.surprise !== undefined) return Answer.Declined + this.surprise;
    }
    return storePart(this.executor, operation, this.shard, this.partStep, claims);
  }

  /** The commands of a pipeline may be refused one by one, but not for the length of each other's replies. */
  private mayReplyAtLength({ places }: Operation): boolean {
    const hasLarge = places.some(
      ({ record }) => hasLargeValue(record) || loadedBytes(record) > SHORT_VALUE_BYTES,
    );
    return this.input.queued.some(({ row, argv }) => !row.isScript && row.mayReplyAtLength(argv, hasLarge));
  }

  /** The part will find a watched key as it is now, so nobody may find it expired before the part has run. */
  private expiringGuards(operation: Operation): Claim[] {
    return this.input.watches.flatMap((watched) => {
      const { slot, key, record } = operation.places[this.indexOf(watched)];
      const expires = record?.siblings.some((version) => expiriesOf(version).some((at) => at >= this.now));
      return expires ? [claimOf(slot, key, Use.Guards | Use.Writes)] : [];
    });
  }

  override replied(command: QueuedCommand, reply: ReplyBytes): void {
    if (!this.expects.has(command) || this.expects.get(command) === reply) return;
    this.surprise ??= `${this.input.queued.indexOf(command)} ${joined(reply)}`;
  }
}

/** The ids of the parts whose writes did not fit into a proposal. They run again without their commands. */
const oversized = new Set<string>();

const notApplied = ({ line }: Failure): string => `-${reasonOf(line)}; this command was not applied\r\n`;

/**
 * Runs an ordered part. Other parts may have run already, so it cannot be refused any more. A command that
 * still meets a limit, or is killed, gets that error as its reply, and the others run.
 */
export class RunPart extends CommandsStep {
  private readonly errors = new Map<QueuedCommand, string>();
  private storedAt = 0;

  constructor(
    host: ExecHost,
    shard: number,
    readonly partStep: RunStep,
    private readonly body: Commands,
    ...rest: Rest
  ) {
    const { settings } = body.request;
    const stage = body.isAtomic ? 'tried' : undefined;
    const writeLevel = partStep.isRecovery ? QUORUM : settings.writeLevel;
    const request = { ...body.request, watches: [], settings: { ...settings, stage, writeLevel } } as const;
    super(host, shard, partStep, request, ...rest);
  }

  protected runStep(operation: Operation): string | null {
    if (hasRun(operation, this.partStep)) return Answer.Gone;
    this.storedAt = operation.parts!.find(this.partStep.id)?.storedAt ?? this.now;
    let outcome = this.runCommands(operation);
    while (this.outcome instanceof Failure) {
      const { queued } = this.input;
      const failed = this.command && !this.errors.has(this.command) ? [this.command] : queued;
      const line = notApplied(this.outcome);
      for (const command of failed) if (!this.errors.has(command)) this.errors.set(command, line);
      this.needs.killed = null;
      operation.endSuspension();
      outcome = this.runCommands(operation);
    }
    if (outcome === null || this.outcome instanceof NotAtHand) return null;
    this.isApplied = true;
    endPart(this.executor, operation, this.shard, this.partStep, Answer.Done + outcome);
    return Answer.Done + outcome;
  }

  override fixedReply(command: QueuedCommand): ReplyBytes | undefined {
    return oversized.has(this.partStep.id) ? notApplied(TOO_LARGE) : this.errors.get(command);
  }

  override finish(failure: Failure | null): void {
    if (failure === TOO_LARGE) oversized.add(this.partStep.id);
    else if (failure === null) oversized.delete(this.partStep.id);
    super.finish(failure);
  }

  /** A guarded key is judged by the time at which its condition was checked. */
  protected override dropEffects(): void {
    super.dropEffects();
    const { request, expects } = this.body;
    if (expects.length + request.watches.length === 0) return;
    this.keyTimes = Array<number>(this.keys.count).fill(expects.length > 0 ? this.storedAt : this.now);
    for (const index of request.watches.map((watched) => this.indexOf(watched)))
      if (index !== -1) this.keyTimes[index] = this.storedAt;
  }
}

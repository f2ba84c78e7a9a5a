// The requests that a shard's leader runs for its *part* (its share of the commands) of a request across
// shards: read it, store it in the shard's queue, or run it.

import { expiresBetween, SlotRanges, WRITE_TOO_LARGE_FAILURE } from '../../../../cluster/consensus/index.js';
import {
  DataNotLoaded,
  hasLargeValue,
  type Operation,
  wholeShardLockKeyOf,
} from '../../../../cluster/replication/index.js';
import { QUORUM, slotOf } from '../../../../cluster/ring/index.js';
import { RequestFailure } from '../../../../cluster/rpc/index.js';
import {
  type EnqueueTransactionPartStep,
  type KeyClaim,
  KeyClaimMode,
  makeKeyClaim,
  type RunTransactionPartStepMessage,
  TransactionStepStatus,
  WALK_GUARD,
} from '../../../../cluster/transactions/index.js';
import { INTERNAL_DB } from '../../../../storage/records/index.js';
import { encodedRecordBytes, expiryTimesOf, packStrings } from '../../../../storage/values/index.js';
import type { ClientState, QueuedCommand } from '../../../clients/state/index.js';
import type { KeyRef } from '../../../command-table/index.js';
import {
  CommandError,
  joinReplyChunks,
  type ReplyBytes,
  type RespVersion,
  stripNothingAppliedSuffix,
} from '../../../protocol/resp/index.js';
import { KEYSPACE_SCAN_COMMANDS, TimeAndRandomRecorder } from '../../../scripts/index.js';
import { SCRIPT_CROSS_SLOT_ERROR } from '../atomic-run.js';
import type { ExecHost } from '../exec-host.js';
import { isValidFlush, runFlush } from '../flush.js';
import { recordForwardedExecStats } from '../run-times/remote-runs.js';
import { ExecRun } from '../transactions/exec-run.js';
import { loadedValueBytes } from '../working-set.js';
import { encodeRecordForCrossShardRead } from './copies.js';
import { packKeyVersionFingerprints } from './fingerprints.js';
import { applyCrossShardFlush, splitSubtransactionAtFlushes } from './flush-stages.js';
import {
  addCrossShardStepInternalKeys,
  dequeueSubtransaction,
  endSubtransactionStage,
  enqueueSubtransaction,
  hasSubtransactionRun,
} from './queue-changes.js';
import type {
  CrossShardReadStep,
  SubtransactionCommandOptions,
  SubtransactionPayload,
} from './shard-steps.js';
import { readsAllShards } from './shares.js';
import { isExpectedReply } from './split.js';

/** The replies of a whole part fit into any memory if its values are no longer than this. */
const SHORT_VALUE_BYTES = 2048;
const EXISTS = ':1\r\n';
const OK = '+OK\r\n';

type Commands = Exclude<SubtransactionPayload, { keys: unknown }>;

/** A step of a request across shards whose body has commands, on the leader of its shard. */
abstract class CommandsStep extends ExecRun {
  /** Null while the last run has no outcome. */
  private stepAnswer: string | null = null;
  /** True if the commands have taken effect in the last run, so that their messages are due. */
  protected isApplied = false;
  protected readonly roles: ReadonlyMap<QueuedCommand, SubtransactionCommandOptions>;
  /** True if the run must repeat the trial. */
  protected readonly isGuarded: boolean;
  /** The time of the trial, in Unix ms. */
  protected triedAt = 0;
  /** The number of flushes in the whole part. */
  protected readonly flushes: number;
  private readonly drawsOf = new Map<QueuedCommand, TimeAndRandomRecorder>();

  constructor(
    host: ExecHost,
    protected readonly shard: number,
    step: EnqueueTransactionPartStep | RunTransactionPartStepMessage | CrossShardReadStep,
    { request, roles, expects, isAtomic }: Commands,
    client: ClientState,
    private readonly reply: (answer: string) => void,
    queued = request.queued,
  ) {
    const now = host.server.nowMs();
    const receivedAt = now - (request.settings.waitedMs ?? 0);
    super(host, { ...request, queued, client, alsoTakes: () => true, receivedAt }, now, () =>
      reply(this.stepAnswer!),
    );
    this.serial = true;
    this.isWrite = step.kind !== 'look';
    this.repeatable = this.isWrite ? 'no' : 'reads';
    this.flushes = request.queued.filter(isValidFlush).length;
    // Add the flush key, so that the steps of a flush wait for a long script. Otherwise the script could end
    // between two stages of the flush.
    if (this.flushes > 0) this.keys.add(INTERNAL_DB, shard, wholeShardLockKeyOf(shard).key);
    addCrossShardStepInternalKeys(this.keys, { shard, shards: host.node.topology.shards, step });
    this.isKeyless = false;
    this.needs.mayWalk = !isAtomic;
    this.roles = new Map(roles.map(([index, role]) => [request.queued[index], role]));
    this.isGuarded = expects.length > 0 || roles.some(([, role]) => role.isGuarded);
  }

  override get share(): SlotRanges | undefined {
    if (this.command === undefined || !readsAllShards(this.command)) return undefined;
    return SlotRanges.between(this.shard, this.shard + this.executor.node.topology.shardWidth);
  }

  override get draws(): TimeAndRandomRecorder | undefined {
    const { command, drawsOf } = this;
    const seed = command && this.roles.get(command)?.seed;
    if (seed !== undefined && !drawsOf.has(command!))
      drawsOf.set(command!, TimeAndRandomRecorder.fixed(seed, this.triedAt));
    return command && drawsOf.get(command);
  }

  protected override dropEffects(): void {
    super.dropEffects();
    this.drawsOf.clear();
  }

  override runCommand(command: QueuedCommand, resp?: RespVersion): ReplyBytes {
    const { row, argv, db } = command;
    // Keep a script to the slots that it has claimed, even if other commands of the part have loaded keys of
    // other slots.
    if (command.isOfScript && row.hasKeys && row.keysOf(argv, db).some((ref) => this.isInOtherSlot(ref)))
      throw new CommandError(SCRIPT_CROSS_SLOT_ERROR);
    const reply = super.runCommand(command, resp);
    if (!this.roles.get(command)?.isCopy) return reply;
    const index = this.indexOf({ db, key: argv[1] });
    const record = reply === EXISTS ? this.operation!.record(index) : null;
    if (record !== null) this.workingSet.expectNextReply(encodedRecordBytes(record));
    return encodeRecordForCrossShardRead(
      argv[1],
      record,
      this.keyTimes?.[index] ?? this.now,
      this.executor.coordinator.writers,
    );
  }

  protected override isInOtherSlot(ref: KeyRef): boolean {
    const { share, command } = this;
    const slot = this.roles.get(command!)?.slot;
    if (share !== undefined) return !share.has(slotOf(ref.key));
    return slot === undefined ? super.isInOtherSlot(ref) : slot !== slotOf(ref.key);
  }

  /** Returns the step's answer, or null if it must run again. */
  protected abstract runStep(operation: Operation): string | null;

  override run(operation: Operation): void {
    this.operation = operation;
    this.isApplied = false;
    this.stepAnswer = this.runStep(operation);
    if (!this.isApplied) this.notices = null;
  }

  /** Runs the commands, and returns their outcome as `encodeExecOutcome` does. */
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

  override finish(failure: RequestFailure | null): void {
    const replies =
      failure === null && this.isApplied && Array.isArray(this.outcome) ? this.outcome : 'tried';
    recordForwardedExecStats(this.executor.server, this.input, replies);
    if (failure !== null) this.reply(`-${failure.line}\r\n`);
    else if (this.isApplied) super.finish(null);
    else this.reply(this.stepAnswer!);
  }
}

/** Runs commands that only read, and answers with the fingerprints of their keys and their outcome. */
export class ReadSubtransactionRequest extends CommandsStep {
  readonly claims: readonly KeyClaim[];

  constructor(host: ExecHost, shard: number, step: CrossShardReadStep, body: Commands, ...rest: Rest) {
    super(host, shard, step, body, ...rest);
    this.claims = step.claims;
  }

  protected runStep(operation: Operation): string | null {
    const outcome = this.runCommands(operation);
    if (outcome === null) return null;
    this.isApplied = true;
    return (
      TransactionStepStatus.Done +
      (packStrings([packKeyVersionFingerprints(this.executor, operation), outcome]) ?? '')
    );
  }
}

type Rest = [client: ClientState, reply: (answer: string) => void];

/** Stores a part in its shard's queue, unless a watched key has changed, or a command fails its trial run. */
export class PrepareSubtransactionRequest extends CommandsStep {
  private readonly expects: ReadonlyMap<QueuedCommand, string>;
  /** The first command of the trial that has surprised: its index, and its reply or its stray key. */
  private surprise: string | undefined;
  /** The copies that the sender needs before it has the transaction ordered. */
  private copies: string[] = [];

  constructor(
    host: ExecHost,
    shard: number,
    readonly partStep: EnqueueTransactionPartStep,
    private readonly body: Commands,
    ...rest: Rest
  ) {
    const { request, expects } = body;
    const settings = { ...request.settings, stage: 'trial' } as const;
    super(host, shard, partStep, { ...body, request: { ...request, settings } }, ...rest);
    this.expects = new Map(expects.map(([index, reply]) => [request.queued[index], reply]));
  }

  protected runStep(operation: Operation): string | null {
    const isFirstTurn = operation.suspension === null;
    if (isFirstTurn && this.hasWatchedChange) return TransactionStepStatus.Declined;
    const holds = this.expiringHolds(operation);
    // A batch with borrowed reads has no one time by which all its shards could judge such a key.
    if (isFirstTurn && holds.length > 0 && this.partStep.claims.includes(WALK_GUARD))
      return TransactionStepStatus.Busy;
    const claims = this.partStep.claims.concat(this.expiringGuards(operation), holds);
    if (isFirstTurn && operation.parts!.objectsTo(this, claims)) return TransactionStepStatus.Busy;
    const { isAtomic, roles } = this.body;
    if (
      this.isGuarded ||
      this.flushes > 0 ||
      roles.length > 0 ||
      (isAtomic ? this.mayBeRefused : this.mayReplyAtLength(operation))
    ) {
      if (this.runCommands(operation) === null) return null;
      if (this.surprise !== undefined) return TransactionStepStatus.Declined + this.surprise;
      if (this.outcome instanceof RequestFailure) return `-${this.outcome.line}\r\n`;
      if (this.outcome === null) return TransactionStepStatus.Declined;
      // A long trial run advances `now`. Set it back to the time of the trial before the part is stored.
      this.now = this.triedAt;
    }
    const answer = enqueueSubtransaction(this.executor, operation, this.shard, this.partStep, claims);
    return answer === TransactionStepStatus.Busy || this.copies.length === 0
      ? answer
      : `${answer} ${packStrings(this.copies)}`;
  }

  protected override dropEffects(): void {
    super.dropEffects();
    this.triedAt = this.now;
    this.surprise = undefined;
    this.copies = [];
  }

  /** The trial's flush has a mark of its own, which is dropped with its overlay. */
  override runCommand(command: QueuedCommand, resp?: RespVersion): ReplyBytes {
    if (command.isOfScript || !isValidFlush(command)) return super.runCommand(command, resp);
    const { db, key } = wholeShardLockKeyOf(this.shard);
    runFlush(this.executor, this.operation!, this.keys.indexOf(db, key), this.physical, command);
    return OK;
  }

  /** A walk changes nothing, and would take as long in the trial as in the run. */
  override fixedReply({ row }: QueuedCommand): ReplyBytes | undefined {
    return KEYSPACE_SCAN_COMMANDS.has(row.name) ? '' : undefined;
  }

  protected override isInOtherSlot(ref: KeyRef): boolean {
    if (!super.isInOtherSlot(ref)) return false;
    if (this.roles.get(this.command!)?.tellsStray)
      this.surprise ??= `${this.input.queued.indexOf(this.command!)} ${ref.db} ${ref.key}`;
    return true;
  }

  /** The commands of a pipeline may be refused one by one, but not for the length of each other's replies. */
  private mayReplyAtLength({ places }: Operation): boolean {
    const hasLarge = places.some(
      ({ record }) => hasLargeValue(record) || loadedValueBytes(record) > SHORT_VALUE_BYTES,
    );
    return this.input.queued.some(({ row, argv }) => !row.isScript && row.mayReplyAtLength(argv, hasLarge));
  }

  /** The part will find a watched key as it is now, so nobody may find it expired before the part has run. */
  private expiringGuards(operation: Operation): KeyClaim[] {
    return this.input.watches.flatMap((watched) => {
      const { slot, key, record } = operation.places[this.indexOf(watched)];
      const expires = record?.siblings.some((version) => expiryTimesOf(version).some((at) => at >= this.now));
      return expires ? [makeKeyClaim(slot, key, KeyClaimMode.Guards | KeyClaimMode.Writes)] : [];
    });
  }

  /** The part will find its keys as they are at the time of its transaction, so their readers must wait. */
  private expiringHolds({ places }: Operation): KeyClaim[] {
    const until = this.now + this.partStep.patienceMs;
    return places
      .filter(({ db, record }) => db !== INTERNAL_DB && expiresBetween(record, this.now, until))
      .map(({ slot, key }) => makeKeyClaim(slot, key, KeyClaimMode.Writes));
  }

  override replied(command: QueuedCommand, reply: ReplyBytes): void {
    const role = this.roles.get(command);
    if (role?.isCopy && role.isGuarded) this.copies.push(joinReplyChunks(reply));
    if (!this.expects.has(command) || isExpectedReply(reply, this.expects.get(command)!)) return;
    this.surprise ??= `${this.input.queued.indexOf(command)} ${joinReplyChunks(reply)}`;
  }
}

/** The stages whose writes did not fit into a proposal. They run again without their commands. */
const oversized = new Set<string>();

const notApplied = ({ line }: RequestFailure): string =>
  `-${stripNothingAppliedSuffix(line)}; this command was not applied\r\n`;

/**
 * Runs an ordered part, or one of its stages. Other parts may have run already, so it cannot be refused any
 * more. A command that still meets a limit, or is killed, gets that error as its reply, and the others run.
 */
export class SubtransactionRunner extends CommandsStep {
  commandTime: number | undefined;
  private readonly errors = new Map<QueuedCommand, string>();
  /** The latest time by which the run judges the expiry of a key, in Unix ms. */
  private judgedAt = 0;

  constructor(
    host: ExecHost,
    shard: number,
    readonly partStep: RunTransactionPartStepMessage,
    private readonly body: Commands,
    ...rest: Rest
  ) {
    const { settings } = body.request;
    const stage = body.isAtomic ? 'tried' : undefined;
    const writeLevel = partStep.isRecovery ? QUORUM : settings.writeLevel;
    const request = { ...body.request, watches: [], settings: { ...settings, stage, writeLevel } } as const;
    const queued = splitSubtransactionAtFlushes(request.queued, (command) => command)[partStep.stage ?? 0];
    super(host, shard, partStep, { ...body, request }, ...rest, queued);
    applyCrossShardFlush(host, partStep, queued);
  }

  private get name(): string {
    return `${this.partStep.id} ${this.shard} ${this.partStep.stage ?? 0}`;
  }

  protected runStep(operation: Operation): string | null {
    if (hasSubtransactionRun(operation, this.partStep)) return TransactionStepStatus.Gone;
    this.triedAt = operation.parts!.find(this.partStep.id)?.storedAt ?? this.now;
    let outcome = this.runCommands(operation);
    while (this.outcome instanceof RequestFailure) {
      const { queued } = this.input;
      const failed = this.command && !this.errors.has(this.command) ? [this.command] : queued;
      const line = notApplied(this.outcome);
      for (const command of failed) if (!this.errors.has(command)) this.errors.set(command, line);
      this.needs.killed = null;
      operation.endSuspension();
      outcome = this.runCommands(operation);
    }
    if (outcome === null || this.outcome instanceof DataNotLoaded) return null;
    this.isApplied = true;
    const hasOwnClock = this.input.queued.some(readsAllShards);
    operation.parts!.judged(this.partStep.id, hasOwnClock ? this.now : this.judgedAt);
    if ((this.partStep.stage ?? 0) < this.flushes)
      return endSubtransactionStage(this.executor, operation, this.shard, this.partStep, outcome);
    dequeueSubtransaction(
      this.executor,
      operation,
      this.shard,
      this.partStep,
      TransactionStepStatus.Done + outcome,
    );
    return TransactionStepStatus.Done + outcome;
  }

  override fixedReply(command: QueuedCommand): ReplyBytes | undefined {
    if (isValidFlush(command)) return OK;
    return oversized.has(this.name) ? notApplied(WRITE_TOO_LARGE_FAILURE) : this.errors.get(command);
  }

  override finish(failure: RequestFailure | null): void {
    if (failure === WRITE_TOO_LARGE_FAILURE) oversized.add(this.name);
    else if (failure === null) oversized.delete(this.name);
    super.finish(failure);
  }

  /**
   * A script of a guarded part must repeat its trial. A read must not be earlier than the writes that it
   * shows.
   */
  override runCommand(command: QueuedCommand, resp?: RespVersion): ReplyBytes {
    const { time } = this.partStep;
    const hasOwnTime = this.isGuarded && command.isOfScript;
    this.commandTime = hasOwnTime ? undefined : command.row.isWrite ? time : Math.max(time, this.judgedAt);
    return super.runCommand(command, resp);
  }

  /**
   * Sets the time by which each key's expiry is judged. It is that of the transaction, unless another request
   * may have found the key expired since, or this node's clock is behind. A guarded key keeps the time at
   * which its condition was checked.
   */
  protected override dropEffects(): void {
    super.dropEffects();
    const { places, parts } = this.operation!;
    const { id, time } = this.partStep;
    const { request } = this.body;
    const shared = Math.min(time, this.now);
    const latest = Math.max(shared, Math.min(parts!.seenAt(id), this.now));
    const isGuarded = this.isGuarded || parts!.find(id)?.claims.includes(WALK_GUARD) === true;
    this.judgedAt = isGuarded ? this.triedAt : latest;
    this.keyTimes = places.map(({ record }) =>
      isGuarded || expiresBetween(record, shared, latest) ? this.judgedAt : shared,
    );
    for (const index of request.watches.map((watched) => this.indexOf(watched)))
      if (index !== -1) this.keyTimes[index] = this.triedAt;
    this.undeclaredTime = this.judgedAt;
  }
}

import {
  type Coordinator,
  DataNotLoaded,
  type Operation,
  type SenderWriteOrder,
} from '../../../cluster/replication/index.js';
import { ClusterLevel, SERIAL } from '../../../cluster/ring/index.js';
import {
  type ConnectionWriteLanes,
  REPLY_TOO_LONG_ERROR,
  RequestFailure,
} from '../../../cluster/rpc/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import { hasPeers, type ServerContext } from '../../call/index.js';
import type { AclRights } from '../../clients/acl/index.js';
import type { ClientState, QueuedCommand } from '../../clients/state/index.js';
import {
  appendTrackedKeyUses,
  type TrackedKeyUseMode,
  TrackedKeyUseRecorder,
  type TrackingClientRequest,
} from '../../clients/tracking/index.js';
import {
  type CommandTableEntry,
  elementsToPrefetch,
  isSerialCommand,
  type ReadWriteConsistencyLevels,
  type SelectedWriteReplyValues,
  type WriteReplyValueSelector,
} from '../../command-table/index.js';
import type { ReplyBytes } from '../../protocol/resp/index.js';
import {
  type EncodedRequest,
  encodeCommandWithCachedValueId,
  encodeForwardedClientHeader,
  encodeRemoteCommand,
  encodeRemoteReply,
  type ForwardedClientHeader,
  type ForwardedClientState,
} from './call-codec.js';
import { mayCopyOldDataToNewVersion } from './carried-values.js';
import { CommandRun } from './command-run.js';
import { replyDependsOnExpiry } from './expired-read.js';
import {
  CACHED_VALUE_MATCHES_REPLY,
  cachedReplyValueFromTexts,
  cachedReplyValueId,
  type ForwarderCachedValue,
  forwarderCachedValueFromRecord,
  isWorthCachingAtForwarder,
  replyWithForwarderCachedValues,
} from './held-value.js';
import { PausedComputation } from './pieces/paused-work.js';
import { argumentMemoryBytes } from './request-memory.js';
import { RoutableRequest } from './routable.js';
import { type HandlerOutcome, runHandler } from './run-handler.js';
import { markStatsRecordedByPeer } from './run-times/remote-runs.js';
import { clientLabelOf } from './run-times/sender.js';
import { extractTrackedKeyUses } from './tracked-calls.js';
import type { CallOwnerProgressListener, EnclosingCommandCall } from './whole.js';
import { COMMAND_MEMORY_ERROR_PREFIX, RequestMemoryMeter } from './working-set.js';

export type CallProgressListener = CallOwnerProgressListener<CommandCall>;
export type ReplyCallback = (reply: ReplyBytes) => void;

/**
 * The request for one command: it is routed or forwarded, runs its `command` when the records are at hand,
 * and finishes. Calls are reused, and each use begins with `init`.
 */
export class CommandCall extends RoutableRequest implements EnclosingCommandCall {
  readonly command: CommandRun;
  /** For a tracking client in a cluster: `tracked` on its own node, `traceMode` wherever the call runs. */
  tracked: TrackingClientRequest | undefined;
  traceMode: TrackedKeyUseMode | undefined;
  overwrites = false;
  /** True if the command may add keys that its values link to. */
  followsLinks = false;
  /** See `CommandSpec.mayPause`. */
  mayPause = false;
  owner!: CallProgressListener;
  /** True once the command has taken effect, or has finished without any. Its reply may still be pending. */
  hasRun = false;
  done = false;
  /** Puts the record that this read finds into the hot-key cache. It is null for most calls. */
  keepHot: ((record: KeyRecord | null) => void) | null = null;
  /**
   * False if the command was rejected, or only queued for EXEC. As in Redis, it is then not counted as a
   * call.
   */
  inStats = true;
  /** True if the call is only a part of a client's command, or is the server's own. */
  isPart = false;
  /** Set once the call has been sent to another node with its client's name, or if it came that way. */
  sentBy: ForwardedClientHeader | undefined;
  /** True if other calls make this command's writes, each for some of its keys. */
  isFannedOut = false;
  /** True if the session can send a long reply in slices. */
  mayReplyInSlices = false;
  /**
   * Takes over the call if its handler has thrown `COLLECTION_NEEDS_DISK_STAGING` to build a long collection
   * on disk.
   */
  storeLong: ((call: CommandCall) => void) | null = null;
  /** Sends a quorum read to the leader if it finds an expiry (`expired-read.ts`). Null for other calls. */
  askLeader: ((call: CommandCall) => void) | null = null;
  /** Set if the last run had no effect, and `storeLong` or `askLeader` is to take the call over. */
  private takeOver: ((call: CommandCall) => void) | null = null;
  /** It never changes during a call, because any earlier attempt may turn out to be the one that ran. */
  private held: ForwarderCachedValue | undefined;
  /** On the node that runs the step for another: the name of the value that the sender holds. */
  heldName: string | undefined;
  forwardedRights: AclRights | undefined;
  private isLate = false;
  /** When the handler of a command that `worksInBackground` began, by `preciseNow`, or else -1. */
  private workingSince = -1;
  /** The time of the run that has paused, in Unix ms. */
  private pausedAt = 0;
  hasWaitedToPause = false;
  /** Undefined until a command has something to count. Most commands have nothing. */
  private ownWorkingSet: RequestMemoryMeter | undefined;

  constructor(
    readonly server: ServerContext,
    private readonly coordinator: Coordinator,
  ) {
    super();
    this.command = new CommandRun(server, coordinator, this);
  }

  init(
    argv: readonly string[],
    row: CommandTableEntry,
    client: ClientState,
    owner: CallProgressListener,
    now: number,
  ): void {
    this.command.load(argv, row, client);
    this.now = this.receivedAt = now;
    this.isWrite = row.isWrite;
    this.notices = null;
    this.owner = owner;
    this.tracked = this.uses = undefined;
    this.overwrites = row.overwrites?.(argv) === true;
    this.followsLinks = row.followsLinks(argv);
    this.mayPause = row.mayPause(argv);
    this.takeSettings(client);
    this.hasRun = false;
    this.done = false;
    this.inStats = true;
    this.isFannedOut = this.maySpanSlots = this.isPart = false;
    this.workingSince = -1;
    this.doubtful = false;
    this.isPipelined = false;
    this.keepHot = null;
    this.mayReplyInSlices = false;
    this.isLate = this.hasWaitedToPause = false;
    this.held = this.heldName = this.sentBy = undefined;
    this.leaveRoute();
  }

  /** Drops the references to the arguments and keys, so that an unused call does not keep them in memory. */
  letGo(): void {
    this.command.letGo();
    this.held = this.sentBy = undefined;
    this.tracked = this.uses = undefined;
    this.leaveRoute();
  }

  private leaveRoute(): void {
    this.askLeader = null;
    this.takeOver = null;
    this.leaveRegister();
    this.incoming = undefined;
  }

  /** Copies the client's current database, protocol, flags and consistency levels into this call. */
  takeSettings(client: ClientState): void {
    const { command } = this;
    command.physical = this.server.physicalDatabases();
    this.applySettings(client);
    this.isReplayed = client.followRun !== 0;
    command.remembered = client.tracking?.remembers === true && (command.row.isRead || command.row.isScript);
    if (client.watching > 0 && client.transaction.readsWatchedKey(command.row, command.argv))
      this.takeLevels({ readLevel: SERIAL, writeLevel: this.writeLevel });
  }

  /** The client settings to send with the call if it is forwarded. */
  get settings(): ForwardedClientState {
    const { readLevel, writeLevel, isReplayed, traceMode } = this;
    const { db, reply, noTouch, isStaged } = this.command;
    const stage = this.isAtomicMultiKey ? 'joint' : undefined;
    return { db, resp: reply.resp, readLevel, writeLevel, stage, noTouch, isReplayed, isStaged, traceMode };
  }

  /** Applies the settings of a client, or those that came with a forwarded command. */
  applySettings(settings: ForwardedClientState): void {
    const { command } = this;
    command.db = settings.db;
    command.reply.resp = settings.resp;
    command.noTouch = settings.noTouch === true;
    this.isReplayed = settings.isReplayed === true;
    this.traceMode = settings.traceMode;
    this.forwardedRights = settings.rights;
    if (this.traceMode === 'reads') command.remembered = true;
    this.takeLevels(settings);
    if (settings.isStaged) command.makeStaged();
  }

  takeLevels(levels: ReadWriteConsistencyLevels): void {
    this.readLevel = levels.readLevel;
    this.writeLevel = levels.writeLevel;
    this.serial = isSerialCommand(this.command.row, this.command.argv, this) && hasPeers(this.server);
    this.isPromoted = false;
    this.isAtomicMultiKey = false;
  }

  /** The command as the only one of a transaction, or as one of a pipeline's. */
  get asQueued(): QueuedCommand {
    const { argv, row, db, time } = this.command;
    return { argv, row, db, time, isPart: this.isPart };
  }

  get carriesValues(): boolean {
    return mayCopyOldDataToNewVersion(this.command.row);
  }

  get onlyAdds(): boolean {
    const { row } = this.command;
    return row.oneKey && row.spec.flags.includes('denyoom') && !this.overwrites;
  }

  get isCommand(): boolean {
    return !this.followsLinks && !(this.mayPause && this.serial);
  }

  get workingSet(): RequestMemoryMeter {
    this.ownWorkingSet ??= new RequestMemoryMeter(this.server);
    return this.ownWorkingSet;
  }

  /**
   * Whether the reply may be sent in slices. A linearizable command needs its whole reply at once, because
   * the register may run it again and stores its reply.
   */
  get maySlice(): boolean {
    return this.mayReplyInSlices && !this.isWrite && !this.serial;
  }

  mayBuildLongReply(hasLarge: boolean): boolean {
    const { row, argv } = this.command;
    return row.mayReplyAtLength(argv, hasLarge && !(this.maySlice && this.command.namesOneKey));
  }

  get isAheadOfClient(): boolean {
    return this.owner.isBehind === true;
  }

  get argumentBytes(): number {
    return argumentMemoryBytes(this.command.argv, 0);
  }

  get builtBytes(): number {
    const { length } = this.command.reply;
    return this.ownWorkingSet?.builtFor(length) ?? length;
  }

  get mayLeaveStep(): boolean {
    return this.isPlainRead && this.command.namesOneKey && this.step !== undefined;
  }

  get outgrowsStep(): boolean {
    return (
      this.mayLeaveStep &&
      this.command.reply.errorLine?.startsWith(`-${COMMAND_MEMORY_ERROR_PREFIX} `) === true
    );
  }

  /** Keeps the call open after its handler has returned. Returns the function that finishes it. */
  finishLater(): () => void {
    this.isLate = true;
    return () => this.finish(null);
  }

  // The coordinator and the forwarder call the methods below.

  /** Without `isTimed` the caller measures the run time, and saves two readings of the clock. */
  run(operation: Operation | null, isTimed = true): void {
    const { command } = this;
    command.operation = operation;
    this.notices = null;
    // No key expires under a paused command.
    if (operation?.suspension) this.now = this.pausedAt;
    this.takeOver =
      this.askLeader !== null && replyDependsOnExpiry(command, command.record(0)) ? this.askLeader : null;
    if (this.takeOver !== null) return;
    // Discard the reply of an earlier attempt that was certainly not applied.
    if (this.serial || this.isPromoted) command.reply.take();
    this.keepHot?.(command.record(0));
    this.trace = this.traceMode && new TrackedKeyUseRecorder();
    this.ownWorkingSet = undefined;
    const begun = isTimed ? this.server.preciseNow() : 0;
    const end = this.execute(operation);
    if (isTimed) command.time.ms += this.server.preciseNow() - begun;
    if (end === 'aborted') return;
    // A run that a `StagedCollectionWrite` has started ends with an empty reply instead.
    if (end === 'stage first' && this.hold === undefined) this.takeOver = this.storeLong;
    this.uses = this.trace?.end(this, command, this.coordinator.writers);
    this.trace = undefined;
    if (command.restOfReply !== null && command.reply.errorLine !== undefined) command.restOfReply = null;
    // A linearizable command has not taken effect yet: it does so only when the register has decided.
    if (!this.serial && this.takeOver === null) this.markRun();
  }

  /** A run that pauses, or lacks a linked key, has no effect. The operation's owner repeats it. */
  private execute(operation: Operation | null): HandlerOutcome | 'aborted' {
    try {
      return this.command.execute(operation);
    } catch (thrown) {
      if (!(thrown instanceof DataNotLoaded) || operation === null) throw thrown;
      if (!(thrown instanceof PausedComputation)) operation.endSuspension();
      this.command.reply.take();
      this.command.restOfReply = this.notices = null;
      this.trace = undefined;
      operation.obtain = thrown.obtain;
      return 'aborted';
    }
  }

  /**
   * A register keeps the later commands of the connection behind a paused one. On a single node the session
   * does that, if the row has told it.
   */
  suspend(): boolean {
    const { operation, server } = this.command;
    const runsAlone = this.mayPause && this.isWrite && server.topology()?.alone === true;
    if (!operation?.isBegun || this.hold !== undefined || !(operation.mayWait || runsAlone)) return false;
    this.pausedAt = this.now;
    if (operation.suspend()) return true;
    this.hasWaitedToPause = true;
    throw new DataNotLoaded((done) =>
      this.coordinator.holds.whenFree(() => {
        this.now = server.nowMs();
        done();
      }),
    );
  }

  /**
   * The queue that keeps the client's plain single-key writes in order, or undefined for other calls. A piece
   * of a long command must not join it: the piece would wait for writes that wait for the long command.
   */
  get order(): SenderWriteOrder | undefined {
    const isPlain = this.isWrite && !this.serial && this.hold === undefined;
    return isPlain && this.keys.count === 1 ? this.command.client.order : undefined;
  }

  /** The connection's lanes, if its later commands may be sent before this one is answered. */
  get lanes(): ConnectionWriteLanes | undefined {
    const { row, client } = this.command;
    const isStep = this.owner.isShardStep || this.owner.isSlotStep;
    return isStep || (!row.reaches && this.order !== undefined) ? client.lanes : undefined;
  }

  get elementNames(): readonly string[] | undefined {
    const { spec } = this.command.row;
    const names = elementsToPrefetch(spec, this.command.argv);
    return spec.elementName === undefined ? names : names?.map(spec.elementName);
  }

  /** Runs and finishes a read whose records are known, one for each of its keys. */
  readAtOnce(records: readonly (KeyRecord | null)[], isTimed = true): void {
    this.command.found = records;
    this.run(null, isTimed);
    this.finish(null);
  }

  answer(): string | null {
    return this.uses === undefined ? this.command.reply.short : null;
  }

  override wholeAnswer(): string {
    const { command } = this;
    if (command.reply.short !== null) return appendTrackedKeyUses(command.reply.short, this.uses);
    const reply = command.reply.take();
    const answer = encodeRemoteReply(reply);
    // Keep the joined text for another node, so that a long reply is not joined again when it is sent.
    command.reply.raw(this.incoming === undefined || answer === REPLY_TOO_LONG_ERROR ? reply : answer);
    return appendTrackedKeyUses(answer, this.uses);
  }

  /**
   * Whether the call may be retried if its outcome is unknown. A linearizable write may not: clients could
   * observe that it took effect twice.
   */
  get repeatable(): RoutableRequest['repeatable'] {
    const { command } = this;
    if (!this.isWrite) return 'reads';
    if (this.serial) return 'no';
    // Writing a piece of a staged value twice is harmless. The final `SET` cannot be repeated, because it
    // consumes the staged value.
    if (command.isStaged) return command.row.spec.valueAt === undefined ? 'yes' : 'no';
    return this.overwrites && command.row.answersAlike ? 'yes' : 'no';
  }

  encode(): EncodedRequest {
    const { row, argv } = this.command;
    const from = this.sign();
    if (row.spec.shows !== undefined) {
      const { db, key } = this.keys.at(0);
      const { store, writers } = this.coordinator;
      this.held ??= forwarderCachedValueFromRecord(
        store.peek(db, key)?.record,
        row.spec.shows(argv),
        writers,
      );
      if (this.held !== undefined)
        return encodeCommandWithCachedValueId(this.settings, argv, cachedReplyValueId(this.held), from);
    }
    if (row.spec.stampsTime || row.spec.checksRights) {
      const waitedMs = row.spec.stampsTime && this.waitedMs(this.server);
      return encodeRemoteCommand({ ...this.settings, waitedMs, rights: this.rightsToForward }, argv, from);
    }
    return encodeRemoteCommand(this.settings, argv, from);
  }

  protected sign(): ForwardedClientHeader | undefined {
    const { client, time } = this.command;
    const sender = clientLabelOf(this.server, client);
    this.sentBy =
      sender === undefined
        ? undefined
        : encodeForwardedClientHeader(sender, this.isPart || time.isCountedElsewhere);
    return this.sentBy;
  }

  private get rightsToForward(): AclRights | undefined {
    const { row, rights } = this.command;
    const areKnown = this.server.topology()!.clusterLevel >= ClusterLevel.ForwardedRights;
    return row.spec.checksRights && !rights.isAll && areKnown ? rights : undefined;
  }

  holds(shown: WriteReplyValueSelector, texts: SelectedWriteReplyValues): boolean {
    if (!isWorthCachingAtForwarder(texts)) return false;
    const found = cachedReplyValueFromTexts(this.command.record(0)!, shown, texts, this.coordinator.writers);
    if (this.incoming !== undefined)
      return this.heldName !== undefined && this.heldName === cachedReplyValueId(found);
    if (this.step !== undefined) this.held ??= found;
    return this.held?.texts.every((text, i) => text === texts[i]) ?? false;
  }

  /** Finishes the call with the reply of another node, or of a request that has run on its behalf. */
  answered(text: ReplyBytes): void {
    const answer = this.tracked === undefined ? text : extractTrackedKeyUses(this, text);
    if (this.sentBy !== undefined) markStatsRecordedByPeer(this.asQueued, answer);
    // Discard any reply that an attempt on this node wrote before the call was passed on to another node.
    this.command.reply.take();
    this.notices = null;
    const failure = this.doubtful ? RequestFailure.inReply(answer) : undefined;
    this.command.reply.raw(failure === undefined ? answer : `-${failure.doubted().line}\r\n`);
    this.finish(null);
  }

  fail(line: string): void {
    this.finish(RequestFailure.parse(line));
  }

  finish(failure: RequestFailure | null): void {
    const { command, takeOver } = this;
    if (takeOver !== null && failure === null) {
      command.dropRecords();
      this.leaveRoute();
      return takeOver(this);
    }
    if (failure !== null) {
      command.reply.take();
      command.restOfReply = null;
      if (this.isWrite) command.reply.error((this.doubtful ? failure.doubted() : failure).line);
      else if (this.fallsBack(failure)) return this.coordinator.begin(this);
      else command.reply.error(failure.ofRead().line);
    }
    if (this.held !== undefined && command.reply.short === CACHED_VALUE_MATCHES_REPLY) {
      command.reply.take();
      replyWithForwarderCachedValues(command.reply, command.row.spec.shows!(command.argv), this.held.texts);
    }
    if (this.isWrite) this.server.hotReads.written(this.keys);
    if (this.isWrite && failure === null) this.noteWrite();
    if (this.tracked !== undefined) {
      if (failure === null) for (const use of this.uses ?? []) this.tracked.uses.push(use);
      if (!this.owner.endsTracked) this.server.tracking.endPart(this.tracked);
    }
    if (this.workingSince >= 0) command.time.ms += this.server.preciseNow() - this.workingSince;
    const notices = failure === null ? this.notices : null;
    this.onFinish?.();
    this.onFinish = undefined;
    this.markRun();
    this.done = true;
    this.owner.finished(this);
    if (notices !== null) for (const tell of notices) tell();
  }

  /** Reports the write to `syncedCopies`, which tracks how many copies the client's writes have. */
  private noteWrite(): void {
    const { row, client, isInner, startedAt } = this.command;
    if (!this.inStats || isInner || this.isFannedOut) return;
    // A blocking command's attempts are its writes.
    if (row.hasKeys && !row.fetchesKeys && this.keys.count === 0) return;
    this.server.syncedCopies.wrote(client, row.hasKeys ? this : null, startedAt);
  }

  /** Runs a command that has no keys. The call finishes at once, unless its handler has called `later`. */
  runWithoutKeys(): void {
    this.ownWorkingSet = undefined;
    const { command, server } = this;
    const begun = server.preciseNow();
    if (command.row.worksInBackground) this.workingSince = begun;
    runHandler(command);
    // A handler that answers later has only begun a wait, or requests that are timed themselves.
    if (this.isLate) return;
    if (this.workingSince < 0) command.time.ms += server.preciseNow() - begun;
    this.finish(null);
  }

  /**
   * Whether the command may stop, write its long new collection to disk in pieces (`StagedCollectionWrite`),
   * and then run again. That is allowed only on a single node and outside transactions and scripts.
   */
  get mayStageOnDisk(): boolean {
    const { command } = this;
    const isAlone = this.server.topology()?.alone === true && !this.serial && this.incoming === undefined;
    // A piece of a long transaction must not start a `StagedCollectionWrite`, which would wait for that
    // transaction to end.
    const isFree = command.staging !== undefined || (this.hold === undefined && this.storeLong !== null);
    return isAlone && isFree && !command.isInner && command.operation?.isDraft === true;
  }

  markRun(): void {
    if (this.hasRun) return;
    this.hasRun = true;
    this.owner.ran?.(this);
  }
}

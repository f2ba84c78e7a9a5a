import type { Operation, WriteOrder } from '../../../cluster/replication/index.js';
import { SERIAL } from '../../../cluster/ring/index.js';
import { Failure, type Lanes, TOO_LONG } from '../../../cluster/rpc/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import { type ReplyBytes, ReplyWriter } from '../../protocol/resp/index.js';
import {
  hasPeers,
  type LateReply,
  MARKS_DB,
  type ServerCall,
  withInternal,
} from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import {
  type CommandRow,
  type Elements,
  isSerial,
  type Levels,
  namedElements,
} from '../../services/table/index.js';
import { KeyTrace, type TraceMode, type TrackedRequest, withUses } from '../../services/tracking/index.js';
import { encodeCommand, encodeReply, type Payload, type RemoteSettings } from './call-codec.js';
import { restsOnExpiry } from './expired-read.js';
import { KeyAccess } from './key-access.js';
import { maySlice, type RestOfReply, replyFromText, replyInSlices, replyLater } from './long-reply.js';
import type { Routable } from './routable.js';
import { runHandler } from './run-handler.js';
import { modeToForward, runTracked, takeUses } from './tracked-calls.js';
import { NEEDS_MEMORY } from './working-set.js';

const NOTHING: readonly string[] = [];

/**
 * Is notified of a call's progress. An owner is a session, a fan-out, a transaction or a forwarded request.
 */
export interface CallOwner {
  /** True while the owner's client has so much left to read that no long reply should be built for it. */
  readonly isBehind?: boolean;
  /** True if the owner passes a call's `tracked` request to CLIENT TRACKING when it sends the reply. */
  readonly endsTracked?: boolean;
  /**
   * Called once the command has changed its records, or never will. Later commands on the same keys may then
   * start.
   */
  ran?(call: CommandCall): void;
  /**
   * Called once the call has finished. Its reply is in `call.reply`, except for any part that
   * `call.restOfReply` has yet to write.
   */
  finished(call: CommandCall): void;
}

export type ReplyDone = (reply: ReplyBytes) => void;

/** Returns an owner that passes the final reply to `done`, and does nothing else. */
export function replyingTo(done: ReplyDone): CallOwner {
  return { finished: (call) => done(call.reply.take()) };
}

/**
 * One command from its arguments to its end. `run-handler.ts` runs its handler, and `long-reply.ts` builds a
 * long reply. Calls are reused. A command inside a transaction or script needs only `load` and `execute`; one
 * that is routed by itself begins with `init`.
 */
export class CommandCall extends KeyAccess implements ServerCall {
  readonly reply = new ReplyWriter();
  argv: readonly string[] = [];
  client!: ClientState;
  /** True if CLIENT TRACKING must remember the keys that the command reads. */
  remembered = false;
  /** For a tracking client in a cluster: `tracked` on its own node, `traceMode` wherever the call runs. */
  tracked: TrackedRequest | undefined;
  traceMode: TraceMode | undefined;
  /** True if the command must not update its keys' access statistics (CLIENT NO-TOUCH). */
  noTouch = false;
  /**
   * True if the command is part of a long `SET`, and so may use the internal database. See
   * `pieces/long-set.ts`.
   */
  isStaged = false;
  overwrites = false;
  /**
   * True for a script in a sharded cluster that runs as a step of its slot's register. The connection's next
   * script on that slot can then be sent before the replicas have agreed on this one.
   */
  isSlotStep = false;
  owner!: CallOwner;
  /** True once the command has taken effect, or has finished without any. Its reply may still be pending. */
  hasRun = false;
  done = false;
  /**
   * How the call holds its slots against later commands of its session, or null if it holds none. See
   * `server/connections/net/pending-slots.ts`.
   */
  slotHold: 'read' | 'write' | 'exclusive' | 'step' | 'slot step' | null = null;
  countedKeys = 0;
  /**
   * The bytes that admission control counts for this call, or 0 if the call is not counted. See
   * `server/connections/net/admission.ts`.
   */
  admittedBytes = 0;
  /** The keys that admission counts as being read, while `admittedBytes` is above 0. */
  admittedReads = 0;
  /** True if the `admittedBytes` are in the ledger's account of large requests. */
  isLarge = false;
  /** Puts the record that this read finds into the hot-key cache. It is null for most calls. */
  keepHot: ((record: KeyRecord | null) => void) | null = null;
  /** The error line to reply with instead of running the command, or null if the command may run. */
  refusal: string | null = null;
  /**
   * False if the command was rejected, or only queued for EXEC. As in Redis, it is then not counted as a
   * call.
   */
  inStats = true;
  /** True if other calls make this command's writes, each for some of its keys. */
  isFannedOut = false;
  /**
   * When the call started, by `preciseNow`. The slow log uses it, and so does the check whether the node was
   * paused since.
   */
  startedAt = 0;
  /** True if the session can send a long reply in slices. */
  mayReplyInSlices = false;
  restOfReply: RestOfReply | null = null;
  /** Takes over the call if its handler has thrown `STAGE_FIRST` to build a long collection on disk. */
  storeLong: ((call: CommandCall) => void) | null = null;
  /** Sends a quorum read to the leader if it finds an expiry (`expired-read.ts`). Null for other calls. */
  askLeader: ((call: CommandCall) => void) | null = null;
  /** Set if the last run had no effect, and `storeLong` or `askLeader` is to take the call over. */
  private takeOver: ((call: CommandCall) => void) | null = null;
  private isLate = false;

  load(argv: readonly string[], row: CommandRow, client: ClientState, now: number): void {
    this.argv = argv;
    this.row = row;
    this.client = client;
    this.now = now;
    this.isWrite = row.isWrite;
    this.whole = this;
    this.operationIndexes = null;
    this.notices = null;
    this.isStaged = false;
    this.keys.clear();
  }

  init(argv: readonly string[], row: CommandRow, client: ClientState, owner: CallOwner, now: number): void {
    this.load(argv, row, client, now);
    this.owner = owner;
    this.tracked = this.uses = undefined;
    this.overwrites = row.spec.overwrites?.(argv) === true;
    this.takeSettings(client);
    this.hasRun = false;
    this.done = false;
    this.refusal = null;
    this.inStats = true;
    this.isFannedOut = false;
    this.doubtful = false;
    this.isPipelined = false;
    this.isSlotStep = false;
    this.keepHot = null;
    this.mayReplyInSlices = false;
    this.restOfReply = null;
    this.isLate = false;
    this.leaveRoute();
  }

  /** Drops the references to the arguments and keys, so that an unused call does not keep them in memory. */
  letGo(): void {
    this.argv = NOTHING;
    this.tracked = this.uses = undefined;
    this.keys.letGo();
    this.whole = this;
    this.leaveRoute();
  }

  private leaveRoute(): void {
    this.askLeader = null;
    this.takeOver = null;
    this.operation = null;
    this.found = null;
    this.stagedValue = undefined;
    this.leaveRegister();
    this.incoming = undefined;
  }

  /** Copies the client's current database, protocol, flags and consistency levels into this call. */
  takeSettings(client: ClientState): void {
    this.physical = this.server.physicalDatabases();
    this.applySettings(client);
    this.isReplayed = client.followRun !== 0;
    this.remembered = client.tracking?.remembers === true && (this.row.isRead || this.row.isScript);
    if (client.watching > 0 && client.transaction.readsWatchedKey(this.row, this.argv))
      this.takeLevels({ readLevel: SERIAL, writeLevel: this.writeLevel });
  }

  /** The client settings to send with the call if it is forwarded. */
  get settings(): RemoteSettings {
    const { db, readLevel, writeLevel, reply, noTouch, isReplayed, isStaged } = this;
    const stage = this.isJoint ? 'joint' : undefined;
    const traceMode = modeToForward(this.server, this.traceMode);
    return { db, resp: reply.resp, readLevel, writeLevel, stage, noTouch, isReplayed, isStaged, traceMode };
  }

  /** Applies the settings of a client, or those that came with a forwarded command. */
  applySettings(settings: RemoteSettings): void {
    this.db = settings.db;
    this.reply.resp = settings.resp;
    this.noTouch = settings.noTouch === true;
    this.isReplayed = settings.isReplayed === true;
    this.traceMode = settings.traceMode;
    if (this.traceMode === 'reads') this.remembered = true;
    this.takeLevels(settings);
    if (settings.isStaged) this.makeStaged();
  }

  /**
   * Marks the call as part of a long `SET`, which may use the internal database. Call this before the keys
   * are added.
   */
  makeStaged(): void {
    this.isStaged = true;
    this.physical = withInternal(this.physical);
  }

  /**
   * Adds the keys that the arguments name. For a long `SET` it also adds the internal key with the staged
   * value.
   */
  takeOwnKeys(): void {
    const { row, argv } = this;
    if (row.oneKey) this.takeKey(argv[1]);
    else this.takeKeys(row.keysOf(argv, this.db));
    const { valueAt } = row.spec;
    if (this.isStaged && valueAt !== undefined) this.takeKey(argv[valueAt], MARKS_DB);
  }

  takeLevels(levels: Levels): void {
    this.readLevel = levels.readLevel;
    this.writeLevel = levels.writeLevel;
    this.serial = isSerial(this.row, this.argv, this) && hasPeers(this.server);
    this.isPromoted = false;
    this.isJoint = false;
  }

  replyInSlices(elements: Elements, count: number, slices: Iterator<void>): void {
    replyInSlices(this, elements, count, slices);
  }

  replyFromText(bytes: number, slices: Iterator<void>, isShort = false): void {
    replyFromText(this, bytes, slices, isShort);
  }

  replyLater(bytes: number, slices: Iterator<void>): boolean {
    return replyLater(this, bytes, slices);
  }

  mayBuildLongReply(hasLarge: boolean): boolean {
    return this.row.mayReplyAtLength(this.argv, hasLarge && !(maySlice(this) && this.keys.count === 1));
  }

  get isAheadOfClient(): boolean {
    return this.owner.isBehind === true;
  }

  get builtBytes(): number {
    return this.ownWorkingSet?.builtFor(this.reply.length) ?? this.reply.length;
  }

  get outgrowsStep(): boolean {
    if (!this.isPlainRead || this.keys.count !== 1 || this.step === undefined) return false;
    return this.reply.errorLine?.startsWith(`-${NEEDS_MEMORY} `) === true;
  }

  get rights(): ServerCall['rights'] {
    return (this.whole.input?.caller ?? this.client.user).rights;
  }

  later(): LateReply {
    if (this.isInner && this.keys.count > 0) throw new Error('a command with keys must answer at once');
    this.isLate = true;
    return { reply: this.reply, done: () => this.finish(null) };
  }

  // The coordinator and the forwarder call the methods below.

  run(operation: Operation | null): void {
    this.operation = operation;
    this.notices = null;
    this.takeOver = this.askLeader !== null && restsOnExpiry(this, this.record(0)) ? this.askLeader : null;
    if (this.takeOver !== null) return;
    // Discard the reply of an earlier attempt that was certainly not applied.
    if (this.serial || this.isPromoted) this.reply.take();
    this.keepHot?.(this.record(0));
    this.trace = this.traceMode && new KeyTrace();
    this.execute(operation);
    this.uses = this.trace?.end(this, this, this.coordinator.writers);
    this.trace = undefined;
    if (this.restOfReply !== null && this.reply.errorLine !== undefined) this.restOfReply = null;
    // A linearizable command has not taken effect yet: it does so only when the register has decided.
    if (!this.serial && this.takeOver === null) this.markRun();
  }

  /**
   * The queue that keeps the client's plain single-key writes in order, or undefined for other calls. A piece
   * of a long command must not join it: the piece would wait for writes that wait for the long command.
   */
  get order(): WriteOrder | undefined {
    const isPlain = this.isWrite && !this.serial && this.hold === undefined;
    return isPlain && this.keys.count === 1 ? this.client.order : undefined;
  }

  /** The connection's lanes, if its later commands may be sent before this one is answered. */
  get lanes(): Lanes | undefined {
    const isStep = this.slotHold === 'step' || this.isSlotStep;
    return isStep || (!this.row.reaches && this.order !== undefined) ? this.client.lanes : undefined;
  }

  get elementNames(): readonly string[] | undefined {
    return namedElements(this.row.spec, this.argv);
  }

  readAtOnce(record: KeyRecord | null): void {
    this.found = record;
    this.run(null);
    this.finish(null);
  }

  answer(): string | null {
    return this.uses === undefined ? this.reply.short : null;
  }

  override wholeAnswer(): string {
    if (this.reply.short !== null) return withUses(this.reply.short, this.uses);
    const reply = this.reply.take();
    const answer = encodeReply(reply);
    // Keep the joined text for another node, so that a long reply is not joined again when it is sent.
    this.reply.raw(this.incoming === undefined || answer === TOO_LONG ? reply : answer);
    return withUses(answer, this.uses);
  }

  /**
   * Whether the call may be retried if its outcome is unknown. A linearizable write may not: clients could
   * observe that it took effect twice.
   */
  get repeatable(): Routable['repeatable'] {
    if (!this.isWrite) return 'reads';
    if (this.serial) return 'no';
    // Writing a piece of a staged value twice is harmless. The final `SET` cannot be repeated, because it
    // consumes the staged value.
    if (this.isStaged) return this.row.spec.valueAt === undefined ? 'yes' : 'no';
    return this.overwrites && this.row.answersAlike ? 'yes' : 'no';
  }

  encode(): Payload {
    return encodeCommand(this.settings, this.argv);
  }

  /** Finishes the call with the reply of another node, or of a request that has run on its behalf. */
  answered(text: ReplyBytes): void {
    const answer = this.tracked === undefined ? text : takeUses(this, text);
    // Discard any reply that an attempt on this node wrote before the call was passed on to another node.
    this.reply.take();
    this.notices = null;
    const failure = this.doubtful ? Failure.inReply(answer) : undefined;
    this.reply.raw(failure === undefined ? answer : `-${failure.doubted().line}\r\n`);
    this.finish(null);
  }

  fail(line: string): void {
    this.finish(Failure.parse(line));
  }

  finish(failure: Failure | null): void {
    const { takeOver } = this;
    if (takeOver !== null && failure === null) {
      this.leaveRoute();
      return takeOver(this);
    }
    if (failure !== null) {
      this.reply.take();
      this.restOfReply = null;
      if (this.isWrite) this.reply.error((this.doubtful ? failure.doubted() : failure).line);
      else if (this.fallsBack(failure)) return this.coordinator.begin(this);
      else this.reply.error(failure.ofRead().line);
    }
    if (this.isWrite) this.server.hotReads.written(this.keys);
    if (this.isWrite && failure === null) this.noteWrite();
    if (this.tracked !== undefined) {
      if (failure === null) for (const use of this.uses ?? []) this.tracked.uses.push(use);
      if (!this.owner.endsTracked) this.server.tracking.endPart(this.tracked);
    }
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
    const { row } = this;
    if (!this.inStats || this.isInner || this.isFannedOut) return;
    // A blocking command's attempts are its writes.
    if (row.hasKeys && !row.fetchesKeys && this.keys.count === 0) return;
    this.server.syncedCopies.wrote(this.client, row.hasKeys ? this : null, this.startedAt);
  }

  /** Runs a command that has no keys. The call finishes at once, unless its handler has called `later`. */
  runWithoutKeys(): void {
    this.handle();
    if (!this.isLate) this.finish(null);
  }

  protected override get mayStageOnDisk(): boolean {
    const isAlone = this.server.topology()?.alone === true && !this.serial && this.incoming === undefined;
    // A piece of a long transaction must not start a `LongStore`, which would wait for that transaction to
    // end.
    const isFree = this.staging !== undefined || (this.hold === undefined && this.storeLong !== null);
    return isAlone && isFree && !this.isInner && this.operation?.isDraft === true;
  }

  markRun(): void {
    if (this.hasRun) return;
    this.hasRun = true;
    this.owner.ran?.(this);
  }

  execute(operation: Operation | null): void {
    this.operation = operation;
    if (this.whole.trace === undefined && this.client.tracking === null) this.handle();
    else this.runForTracking();
  }

  /** A method of its own, so that `execute` allocates no closure. */
  private runForTracking(): void {
    runTracked(this, () => this.handle());
  }

  private handle(): void {
    if (this.whole === this) this.ownWorkingSet = undefined;
    const end = runHandler(this);
    // A run that a `LongStore` has started ends with an empty reply instead.
    if (end === 'stage first' && this.hold === undefined) this.takeOver = this.storeLong;
  }
}

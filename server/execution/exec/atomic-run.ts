import type { SlotRanges } from '../../../cluster/consensus/index.js';
import type { Random } from '../../../cluster/environment.js';
import {
  DataNotLoaded,
  type Operation,
  WHOLE_KEYSPACE_LOCK_KEY,
} from '../../../cluster/replication/index.js';
import { slotOf } from '../../../cluster/ring/index.js';
import { expiryTimesOf, type KeyRecord, visibleTypeAndExpiry } from '../../../storage/values/index.js';
import { type AclRights, ALL_ACL_RIGHTS } from '../../clients/acl/index.js';
import type {
  ClientState,
  CommandExecutionTime,
  QueuedCommand,
  ScriptMonitorAndAclReport,
} from '../../clients/state/index.js';
import type { TrackedKeyUseMode } from '../../clients/tracking/index.js';
import type { KeyRef } from '../../command-table/index.js';
import { hasKeysInValidDatabases } from '../../command-table/index.js';
import type { TypeIndexQuery } from '../../gatherer/index.js';
import { CommandError, Refusal, type ReplyBytes, type RespVersion } from '../../protocol/resp/index.js';
import type {
  ScriptAsyncReplyCache,
  ScriptRetryState,
  TimeAndRandomRecorder,
  UncommittedKeyChange,
} from '../../scripts/index.js';
import {
  type AtomicRunCommands,
  type ForwardableExecRequest,
  SCRIPT_FIRST_KEY_DIFFERS_ERROR,
} from './call-codec.js';
import type { CommandCall, ReplyCallback } from './command-call.js';
import type { CommandRun } from './command-run.js';
import { runKeyspaceScanInTransaction } from './enclosed-reads.js';
import type { ExecHost } from './exec-host.js';
import { commandListenerForReplyCallback } from './exec-host.js';
import {
  checkFlushCanRunAtomically,
  databasesAfterSwap,
  isSwapDb,
  isValidFlush,
  runFlush,
  SWAPDB_IN_CLUSTER_ERROR,
} from './flush.js';
import { argumentMemoryBytes } from './request-memory.js';
import { RoutableRequest } from './routable.js';
import { RemoteSlowLogClient } from './run-times/sender.js';
import { scriptRetrySawDifferentTime } from './scripts/first-key.js';
import type { ScriptKeyPrefetcher } from './scripts/read-ahead.js';
import type { ScriptCallTrace } from './scripts/script-caller.js';
import { deleteIndexedDocumentPage } from './transactions/document-step.js';
import { scansWholeKeyspace } from './transactions/keyless.js';
import { hasWatchedKeyChanged } from './transactions/watch-read.js';
import type { EnclosingRequest } from './whole.js';
import { RequestMemoryMeter } from './working-set.js';

/** Owns the calls whose replies stay in the call. */
const NO_OWNER = { finished: (): void => {} };

export const NON_LOCAL_KEY_ERROR = 'ERR Script attempted to access a non local key in a cluster node';
/**
 * The error for a script that uses a key of another slot. Redis allows that if the same master has the slot,
 * so Redis's message alone would not explain the refusal.
 */
export const SCRIPT_CROSS_SLOT_ERROR = `${NON_LOCAL_KEY_ERROR}: in a sharded cluster all keys of a script must share one slot, even with allow-cross-slot-keys; give them the same {hash tag}`;
/** A command with up to this many undeclared keys reads those that are not cached from the disk in place. */
const READ_IN_PLACE = 16;
const NO_KEYS: readonly KeyRef[] = [];

/**
 * Thrown to abort a script that has short arguments, but turns out to need the memory of a large request.
 * Large requests take turns. The script waits for its turn without holding a key, because the current large
 * request may need that key, and then starts again.
 */
export class ScriptNeedsMoreMemory extends DataNotLoaded {}

/** The client's request for a transaction or script. It stays the same if the request runs again. */
export interface AtomicRunInput extends ForwardableExecRequest {
  readonly client: ClientState;
  /** The client's EXEC, script or SORT. A forwarded run and a piece of a `PiecewiseExec` have none. */
  readonly call?: CommandCall | undefined;
  /** True if the queued flushes run with the commands that have keys (`flush.ts`). */
  readonly flushesInside?: boolean;
  /** True once a transaction of one slot has turned out to use others. */
  readonly needsParts?: boolean;
  /** True if the request was planned on a single node, where it needs no register and no parts. */
  readonly isForOneNode?: boolean;
  /** Tells which other keyless commands run with them (`transactions/keyless.ts`). */
  readonly alsoTakes?: ((command: QueuedCommand) => boolean) | undefined;
  /** For a forwarded run: see `CommandParentRequest.receivedAt`. */
  readonly receivedAt?: number;
}

/** A request on the node that its client is connected to. */
export type ClientNodeAtomicRunInput = AtomicRunInput & { readonly call: CommandCall };

/**
 * Several commands that run atomically on one set of records: a transaction, a script or a SORT. This class
 * runs a command on those records, and adds the keys that were not declared. `ExecRun` routes the request.
 */
export abstract class AtomicRun extends RoutableRequest implements EnclosingRequest {
  workingSet: RequestMemoryMeter;
  /** The stored database for each number, behind the SWAPDBs that the run has passed. */
  physical: readonly number[];
  readonly isTried: boolean;
  /** How many of the `notices` are sent before the reply: those up to a script's last PUBLISH. */
  protected noticesBeforeReply = 0;
  /** One trace for each script that this run has started. */
  readonly traces: ScriptCallTrace[] = [];
  /** The commands that run on the records: those with keys, and the keyless ones whose place matters. */
  readonly withKeys: AtomicRunCommands;
  /** True if a script has flushed database 0, whose search indexes the client's node must drop. */
  dropsIndexes = false;
  /** True once a script of the attempt has flushed any database. */
  hasErased = false;
  /** The keys whose records were not at hand when a command last needed them. */
  wanted: readonly KeyRef[] = NO_KEYS;
  operation: Operation | null = null;
  /** The queued command that has begun last. */
  command: QueuedCommand | undefined;
  /** Set while a script runs or is paused. */
  readAhead: ScriptKeyPrefetcher | undefined;
  /** Set while a command runs at which the attempt can pause. */
  pausingPace: { suspend(): void } | undefined;
  /** The time of the queued command that runs. Work that it does after a pause adds to that. */
  private runningTime: CommandExecutionTime | undefined;
  /** Set once the attempt holds all keys (`enclosed-reads.ts`). Its time then stands still. */
  heldAnswers: ScriptAsyncReplyCache | undefined;
  readonly carriesValues = true;
  /** In a long script, the time by which each key's expiry is judged: that of its first use, in Unix ms. */
  protected keyTimes: number[] | undefined;
  /** If set, the keys that are added to those get this time. */
  protected undeclaredTime: number | undefined;
  /** True until an attempt uses a key, if an earlier attempt has found the first key of a keyless request. */
  private awaitsFirstKey = false;

  constructor(
    readonly executor: ExecHost,
    readonly input: AtomicRunInput,
    protected readonly firstPhysical: readonly number[],
    readonly needs: ScriptRetryState,
  ) {
    super();
    this.physical = firstPhysical;
    this.isTried = input.settings.stage === 'tried';
    this.workingSet = new RequestMemoryMeter(executor.server, !this.isTried);
    this.withKeys = input.queued.every(this.takes) ? input.queued : input.queued.filter(this.takes);
  }

  /** Whether the command belongs to `withKeys`. */
  readonly takes = (command: QueuedCommand): boolean =>
    command.row.usesRecords ||
    (this.input.flushesInside === true && isValidFlush(command)) ||
    this.input.alsoTakes?.(command) === true;

  respOf({ resp }: QueuedCommand): RespVersion {
    return resp ?? this.input.settings.resp;
  }

  /** See `CommandParentRequest.share`. */
  get share(): SlotRanges | undefined {
    return undefined;
  }

  /**
   * A run that has lacked something may become a long one while it waits. The keys of a trial on copies are
   * guarded (`across-shards/copies.ts`).
   */
  get holdsKeys(): boolean {
    const isLong = (this.operation?.suspension ?? null) !== null;
    return isLong || this.needs.misses > 0 || this.input.settings.stage === 'trial';
  }

  /** The time and chance of the running command, if it must be able to repeat them. */
  get draws(): TimeAndRandomRecorder | undefined {
    return this.needs.draws;
  }

  get chance(): Random | undefined {
    return this.draws?.ofCommands;
  }

  get hasFlushed(): boolean {
    return this.dropsIndexes || this.input.flushesInside === true;
  }

  get hasWatchedChange(): boolean {
    return this.input.watches.some((watched) =>
      hasWatchedKeyChanged(this.executor, this.operation!, this.indexOf(watched), watched.state),
    );
  }

  mayBuildLongReply(hasLarge: boolean): boolean {
    return this.withKeys.some(({ row, argv }) => row.mayReplyAtLength(argv, hasLarge));
  }

  get argumentBytes(): number {
    return this.input.queued.reduce((bytes, { argv }) => bytes + argumentMemoryBytes(argv, 0), 0);
  }

  get builtBytes(): number {
    return this.workingSet.builtFor();
  }

  /**
   * Runs a command of `withKeys` other than a script. Throws `DataNotLoaded` if one of its records is not
   * loaded.
   */
  runCommand(command: QueuedCommand, resp = this.respOf(command)): ReplyBytes {
    if (command.row.isFlush) return isSwapDb(command) ? this.swap(command) : this.flush(command);
    if (!command.row.usesRecords && scansWholeKeyspace(command))
      return command.row.isWrite
        ? deleteIndexedDocumentPage(this, command)
        : runKeyspaceScanInTransaction(this, command, resp);
    // The handler of a PUBLISH only adds to the `notices`.
    if (!command.row.usesRecords) return this.startCall(command, resp).command.reply.take();
    const refs = command.row.keysOf(command.argv, command.db);
    if (!command.row.spec.isQuery && !hasKeysInValidDatabases(refs, this.physical))
      return this.startCall(command, resp).command.reply.take();
    const places = this.placesOf(refs);
    if (places === null) throw new CommandError(SCRIPT_CROSS_SLOT_ERROR);
    const now = this.keyTimes === undefined ? this.now : this.timeOf(places, this.keyTimes);
    const frame = this.executor.frames.pop() ?? this.executor.newFrame();
    frame.load(command.argv, command.row, this.input.client);
    frame.physical = this.physical;
    frame.time = this.runningTime ?? frame.time;
    this.applySettings(frame, command, resp);
    for (const place of places) {
      const { db, slot, key } = this.keys.at(place);
      frame.keys.add(db, slot, key);
    }
    frame.join(this, places, now);
    frame.execute(this.operation);
    if (command.isOfScript) this.workingSet.releaseReads();
    frame.letGo();
    this.executor.frames.push(frame);
    return frame.reply.take();
  }

  /** Adds the time that `run` takes to that of a queued command. */
  timed<Result>({ time }: QueuedCommand, run: () => Result): Result {
    this.runningTime = time;
    if (time === undefined) return run();
    const { server } = this.executor;
    const begun = server.preciseNow();
    try {
      return run();
    } finally {
      time.ms += server.preciseNow() - begun;
    }
  }

  private flush(command: QueuedCommand): ReplyBytes {
    const { executor, operation } = this;
    checkFlushCanRunAtomically(executor, operation!, command);
    runFlush(executor, operation!, this.placesOf([WHOLE_KEYSPACE_LOCK_KEY])![0], this.physical, command);
    this.hasErased ||= command.isOfScript === true;
    this.dropsIndexes ||=
      command.isOfScript === true && (command.db === 0 || command.row.name === 'flushall');
    // A single node keeps a flush that its disk refuses, and writes it later.
    this.doubtful ||= !operation!.mayWait;
    return '+OK\r\n';
  }

  /** Swaps the databases for the later commands of this run. The handler runs when the run takes effect. */
  private swap(command: QueuedCommand): ReplyBytes {
    if (!this.executor.node.topology.alone) throw new Refusal(SWAPDB_IN_CLUSTER_ERROR);
    this.physical = databasesAfterSwap(this.physical, command);
    return '+OK\r\n';
  }

  /** Forgets what an earlier attempt has done. */
  protected dropEffects(): void {
    this.wanted = NO_KEYS;
    this.physical = this.firstPhysical;
    this.keyTimes = this.heldAnswers = undefined;
    this.awaitsFirstKey = this.isKeyless && this.keys.count > 0;
    this.notices = null;
    this.noticesBeforeReply = 0;
    this.dropsIndexes = this.hasErased = false;
    this.traces.length = 0;
  }

  /**
   * Moves a long script's time on, for the keys that it has yet to touch. Other clients may have seen them
   * expire meanwhile. No key expires between two uses by the script, as in Redis.
   */
  advanceTime(): void {
    this.keyTimes ??= Array<number>(this.keys.count).fill(this.now);
    if (this.heldAnswers === undefined) this.now = this.executor.server.nowMs();
  }

  /**
   * Returns the time for a command on these keys: that of the key which was touched last, so that no expired
   * key returns. It is set back if one of the other keys would have expired since its own first use.
   */
  private timeOf(places: readonly number[], keyTimes: number[]): number {
    while (keyTimes.length < this.keys.count) keyTimes.push(this.undeclaredTime ?? this.now);
    if (places.length === 0) return this.now;
    let time = places.reduce((latest, place) => Math.max(latest, keyTimes[place]), 0);
    for (const place of places) {
      if (keyTimes[place] >= time) continue;
      for (const at of this.operation!.record(place)?.siblings.flatMap(expiryTimesOf) ?? [])
        if (at >= keyTimes[place]) time = Math.min(time, Math.max(at - 1, keyTimes[place]));
    }
    return time;
  }

  suspend(): boolean {
    this.pausingPace?.suspend();
    return this.pausingPace !== undefined;
  }

  /** Returns a reply that stands in for a queued command, which then does not run. */
  fixedReply?(command: QueuedCommand): ReplyBytes | undefined;
  /** Is told the reply of each queued command, also in a trial. */
  replied?(command: QueuedCommand, reply: ReplyBytes): void;
  /** Throws `ScriptNeedsMoreMemory` if the scripts' memory, with `moreBytes`, is that of a large request. */
  abstract expectRoom(moreBytes: number): void;
  /** Whether the run may hold its keys on this node, and wait here for those that it lacks. */
  abstract readonly mayStay: boolean;
  /** Returns the exception that drops the run, so that it starts again as a long script when it can. */
  abstract restartAsLong(): DataNotLoaded;

  /** Adds a script's PUBLISH to `notices`. Throws a `Refusal` if the messages no longer fit into memory. */
  deferPublish(command: QueuedCommand): void {
    this.notices ??= [];
    this.noticesBeforeReply = this.notices.push(() => this.newCall(command).runWithoutKeys());
    this.workingSet.scripted(command.argv, false, this.operation!);
  }

  /** Starts a command without keys. Its reply may come later. */
  startCall(
    command: QueuedCommand,
    resp = this.respOf(command),
    done?: ReplyCallback,
    now = this.now,
  ): CommandCall {
    const call = this.newCall(command, resp, done);
    call.now = now;
    // Without `done` the call is inside the step, which is `timed`.
    if (done !== undefined) call.command.time = command.time ?? call.command.time;
    call.command.join(this, [], now);
    call.runWithoutKeys();
    return call;
  }

  private newCall(command: QueuedCommand, resp = this.respOf(command), done?: ReplyCallback): CommandCall {
    const call = this.executor.newCall();
    call.init(
      command.argv,
      command.row,
      this.input.client,
      done ? commandListenerForReplyCallback(done) : NO_OWNER,
      this.now,
    );
    call.readLevel = this.readLevel;
    call.writeLevel = this.writeLevel;
    call.isReplayed = this.isReplayed;
    this.applySettings(call.command, command, resp);
    return call;
  }

  private applySettings(frame: CommandRun, { row, db, isOfScript }: QueuedCommand, resp: RespVersion): void {
    const { client, settings, caller } = this.input;
    frame.db = db;
    frame.isOfScript = isOfScript === true;
    frame.noTouch = client.noTouch || settings.noTouch === true;
    frame.reply.resp = resp;
    const reads = caller?.reads ?? (isOfScript || client.tracking?.remembers ? 'remembered' : 'ignored');
    const remembers = isOfScript ? reads === 'remembered' : reads !== 'ignored';
    frame.remembered = row.isRead && (this.trace === undefined ? remembers : this.traceMode === 'reads');
  }

  protected get traceMode(): TrackedKeyUseMode | undefined {
    return this.input.call?.traceMode ?? this.input.settings.traceMode;
  }

  /** The ACL rights with which this request's scripts run. */
  get rights(): AclRights {
    return this.input.caller?.rights ?? ALL_ACL_RIGHTS;
  }

  /** The reports of this run's scripts, or undefined if the client's node does not need them. */
  get reports(): readonly ScriptMonitorAndAclReport[] | undefined {
    return this.input.caller && this.traces.map(({ report }) => report);
  }

  /**
   * Adds the scripts' commands to the statistics. Call this once it is certain that the run has taken effect.
   */
  countCalls(): void {
    const { readLevel, writeLevel } = this.input.settings;
    const serial = this.serial && this.isWrite;
    const { client, sender } = this.input;
    for (const { counts } of this.traces) {
      const origin = sender === undefined ? client : new RemoteSlowLogClient(sender);
      this.executor.server.stats.ranScript(counts, { readLevel, writeLevel, serial }, origin);
    }
  }

  /**
   * Returns the keys of `db` that this run sees otherwise than a walk of the stored keys does. If `among` is
   * not null, only those keys are checked.
   */
  ownWrites(db: number, among: readonly string[] | null): UncommittedKeyChange[] {
    const { coordinator, server } = this.executor;
    const typeOf = (record: KeyRecord | null, now: number): number | undefined =>
      visibleTypeAndExpiry(record, now, coordinator.writers)?.type;
    const writes: UncommittedKeyChange[] = [];
    const places =
      among?.map((key) => this.keys.indexOf(this.physical[db], key)).filter((place) => place >= 0) ??
      Array(this.keys.count).keys();
    const isFlushed = this.hasEmptied(db);
    for (const i of places) {
      const [before, now] = [isFlushed ? null : this.operation!.places[i].record, this.operation!.record(i)];
      if (this.keys.at(i).db !== this.physical[db]) continue;
      const [stored, own] = [typeOf(before, this.now), typeOf(now, this.keyTimes?.[i] ?? this.now)];
      if (stored === own) continue;
      const { key } = this.keys.at(i);
      const command = { argv: ['type', key], row: server.table.named('type')!, db };
      const type = own === undefined ? null : String(this.runCommand(command, 2)).slice(1, -2);
      writes.push({ key, type, isStored: stored !== undefined });
    }
    return writes;
  }

  candidatesOf(query: TypeIndexQuery, db: number): string[] {
    return this.executor.server.queries.candidatesInStep(this.needs, query, db, this.operation!, this.share);
  }

  /** Whether this run has flushed the database, which the stored keyspace does not show yet. */
  hasEmptied(db: number): boolean {
    return this.operation!.overlay?.hasFlushed(this.physical[db]) === true;
  }

  /**
   * Returns the indexes of the keys, and adds those that were not declared. See `EnclosingRequest.placesOf`.
   */
  placesOf(refs: readonly KeyRef[]): number[] | null {
    if (this.awaitsFirstKey && refs.length > 0) {
      const mayTryAgain = this.input.firstKey !== undefined || scriptRetrySawDifferentTime(this);
      if (mayTryAgain && this.isInOtherSlot(refs[0])) throw new Refusal(SCRIPT_FIRST_KEY_DIFFERS_ERROR);
      this.awaitsFirstKey = false;
    }
    const places = refs.map((ref) => this.indexOf(ref));
    if (!places.includes(-1)) return places;
    // The first key of a run is added alone, because it decides the slot.
    const isFirst = this.keys.count === 0;
    const lacking = isFirst ? refs.slice(0, 1) : refs.filter((_, i) => places[i] === -1);
    if (lacking.some((ref) => this.isInOtherSlot(ref))) return null;
    this.reach(lacking);
    if (isFirst) return this.placesOf(refs);
    for (let i = 0; i < places.length; i++) if (places[i] === -1) places[i] = this.indexOf(refs[i]);
    return places;
  }

  /** Adds undeclared keys to this run. Throws `DataNotLoaded` if their records have to be fetched first. */
  private reach(refs: readonly KeyRef[]): void {
    const operation = this.operation!;
    const { store } = this.executor.coordinator;
    const { needs, workingSet } = this;
    const portion = workingSet.reach(this, operation, refs.length, needs.isBetweenPortions);
    needs.isBetweenPortions = portion < refs.length;
    this.wanted = portion < refs.length ? refs.slice(0, portion) : refs;
    for (const ref of this.wanted) {
      // A command may name a key twice.
      if (ref !== refs[0] && this.indexOf(ref) !== -1) continue;
      const [db, slot] = [this.storedDb(ref), slotOf(ref.key)];
      // Fetching many keys together is quicker than reading them one by one.
      if (refs.length > READ_IN_PLACE && !store.isAtHand(db, slot, ref.key)) throw new DataNotLoaded();
      this.readAheadFrom(db, slot, ref.key);
      operation.reach(db, slot, ref.key);
    }
    this.wanted = NO_KEYS;
    if (portion < refs.length) this.reach(refs.slice(portion).filter((ref) => this.indexOf(ref) === -1));
  }

  /** Reads ahead only where the run reads this node's disk. Its first key decides which node that is. */
  private readAheadFrom(db: number, slot: number, key: string): void {
    const { node, coordinator } = this.executor;
    const { alone, allowsCrossSlot } = node.topology;
    if (!alone && (this.keys.count === 0 || !(this.isWrite || this.operation!.mayWait))) return;
    if (this.readAhead === undefined || coordinator.store.isAtHand(db, slot, key)) return;
    this.readAhead.readFrom(coordinator.store, db, key, allowsCrossSlot ? undefined : slot);
  }

  /** Call when a script has ended or is dropped. */
  endReadAhead(): void {
    this.readAhead?.release(this.executor.coordinator.store);
    this.readAhead = undefined;
  }

  /** Adds the `wanted` keys without their records, which the operation's owner then fetches. */
  addWanted(): void {
    for (const ref of this.wanted)
      if (this.indexOf(ref) === -1) this.operation!.addKey(this.storedDb(ref), slotOf(ref.key), ref.key);
    this.wanted = NO_KEYS;
  }

  protected indexOf(ref: KeyRef): number {
    return this.keys.indexOf(this.storedDb(ref), ref.key);
  }

  /** The flush key lies in the internal database, which has no number that a client could name. */
  protected storedDb(ref: KeyRef): number {
    return ref === WHOLE_KEYSPACE_LOCK_KEY ? ref.db : this.physical[ref.db];
  }

  /**
   * Whether the key is in a slot that this run may not use. On the coordinator in a sharded cluster, all keys
   * must be in one slot.
   */
  protected isInOtherSlot({ key }: KeyRef): boolean {
    if (this.keys.count === 0 || !(this.isWrite || (this.serial && !this.isAtomicMultiKey))) return false;
    return !this.executor.node.topology.allowsCrossSlot && !this.commandSlots.includes(slotOf(key));
  }

  /** The slots of the keys that the running command declares, or else that of the run's first key. */
  private get commandSlots(): number[] {
    const { command, keys } = this;
    const declared = command?.row.hasKeys ? command.row.keysOf(command.argv, command.db) : [];
    return declared.length === 0 ? [keys.slot] : declared.map(({ key }) => slotOf(key));
  }
}

import {
  DAMAGED_VALUE_ERROR,
  type RecordCacheEntry,
  type RecordLoadListener,
} from '../../storage/records/index.js';
import type { KeyRecord } from '../../storage/values/index.js';
import type { ConsistencyLevel } from '../ring/index.js';
import type { BlockingPopAttempt } from '../rpc/index.js';
import {
  type ExactlyOnceRequest,
  type ForwardRejectionCode,
  type IncomingForwardedCommand,
  RequestFailure,
} from '../rpc/index.js';
import type { KeyClaim, TransactionPartQueue, TransactionStep } from '../transactions/index.js';
import { asReplicaCacheEntry, contextDominates } from '../versions/index.js';
import type { ExpiryWatermarkGate, SuspendedRun } from './holds/suspension.js';
import { isHugeRecord } from './large/huge.js';
import { WriteOverlay } from './overlay.js';
import type { QuorumKeyRead, QuorumReadCaller } from './reads/key-read.js';
import type { KeyWithDbAndSlot, RequestKeys } from './request-keys.js';
import type { SenderWriteOrder, SenderWriteQueueEntry } from './write-order.js';

/**
 * Describes how a request reached this node's coordinator. A request that comes straight from a client needs
 * none of these fields.
 */
export interface CoordinatorRequestOrigin {
  /**
   * When the request times out, by `Clock.elapsed`. It is compared with `QueuedWorkProgressTracker.cutoff`,
   * so progress in the cluster can extend it. Undefined or 0 means that no deadline is set yet.
   */
  deadline?: number;
  /**
   * If the request is one piece of a command that runs over several turns, the `LongRunKeyLock` with that
   * command's key locks.
   */
  hold?: object | undefined;
  /** If another node forwarded the request, that node's call. */
  incoming?: IncomingForwardedCommand | undefined;
  /**
   * Sends the request on to its slot's current leader. It is called only if nothing was applied here, or if
   * the reply log can detect a repeat.
   */
  moved?: ((bounce?: ForwardRejectionCode) => void) | undefined;
  step?: ExactlyOnceRequest | undefined;
}

/**
 * A request to the coordinator. The coordinator fetches the records of `keys` and calls `run`, which works
 * synchronously. It calls `finish` when the request has failed or succeeded; a write succeeds once enough
 * replicas have logged it. The coordinator keeps its own state for the request in an `Operation`, which it
 * passes to `run`.
 */
export interface CoordinatorRequest extends CoordinatorRequestOrigin {
  readonly keys: RequestKeys;
  readonly isWrite: boolean;
  /**
   * True if the request is linearizable. All its keys then belong to one register, and it goes through that
   * register. `run` may be called again after an attempt that was certainly not applied.
   */
  readonly serial: boolean;
  /**
   * True if the request goes through a register (`serial`) only so that it reads or writes its keys
   * atomically. It is then only as consistent as its read or write level, not linearizable.
   */
  readonly isAtomicMultiKey?: boolean;
  /** True if the atomic multi-key request does not become a plain one when its register lacks votes. */
  readonly staysAtomic?: boolean;
  /**
   * Whether the request may be sent again after a lost connection: `reads` if it changes nothing, `yes` if it
   * is a write that can safely run twice. A read-only transaction has `reads`, although its `isWrite` is
   * true.
   */
  readonly repeatable?: 'yes' | 'reads' | 'no';
  /** True if the request changes nothing and need not be linearizable, even if it goes through a register. */
  readonly isPlainRead?: boolean;
  /** True for a write whose effect does not depend on the old values of its keys (see `overwrite.ts`). */
  readonly overwrites?: boolean;
  /** True for a write that may copy old data into a version that counts as new (`cluster/flush`). */
  readonly carriesValues?: boolean;
  /**
   * True for a write by the sweeper of expired hash fields, which must not wait for a sweep (see
   * `large/sweep-waits.ts`).
   */
  readonly isSweep?: boolean;
  /**
   * The collection elements that a single-key request is likely to touch. Their pages are prefetched
   * (`large/cold-pages.ts`).
   */
  readonly elementNames?: readonly string[] | undefined;
  /**
   * True if the request may build a long reply whole. It then waits for room
   * (`large/reply-room.ts`), and also while `isAheadOfClient` says that its client has much left to read.
   */
  mayBuildLongReply?(hasLargeValue: boolean): boolean;
  readonly isAheadOfClient?: boolean;
  /** After `run`, the memory that the request has taken for its reply. */
  readonly builtBytes?: number;
  /** The size of the arguments of the request's commands. */
  readonly argumentBytes?: number;
  /** After `run`, true if the step has had no effect, and must go back to its sender for more memory. */
  readonly outgrowsStep?: boolean;
  /** For a client's plain write of one key, the queue that keeps the sender's writes to a slot in order. */
  readonly order?: SenderWriteOrder | undefined;
  /**
   * After `run`, the callbacks that publish its messages and keyspace events. `finish` calls them on success.
   * They may outlive the request, so they must not refer to state that is reused.
   */
  notices?: (() => void)[] | null;
  readonly readLevel: ConsistencyLevel;
  readonly writeLevel: ConsistencyLevel;
  /**
   * The time that all expiry checks of the request use, in Unix ms. It is updated if the request has had to
   * wait, for example for a long command.
   */
  now: number;

  /**
   * Executes the command on the fetched records. Bad client input never makes it throw. A run that has been
   * suspended (`Operation.suspend`) is completed by one more call.
   */
  run(operation: Operation): void;
  /**
   * After a write has run, returns the reply that it will get on success. Returns null if that is not known
   * before `finish`.
   */
  answer?(): string | null;
  /**
   * After a step has run, returns the reply that its sender will get on success, for the reply log. Returns
   * null if there is no reply yet, because the run lacked data (`DataNotLoaded`).
   */
  wholeAnswer?(): string | null;
  /** Ends the request. A failure overrides any reply that `run` has produced. */
  finish(failure: RequestFailure | null): void;
  /** True for one command, whose run touches only its declared keys and never waits for more. */
  readonly isCommand?: boolean;
  readonly pop?: BlockingPopAttempt;
  /** True for a command that takes no element away from a blocked client, such as a push. */
  readonly onlyAdds?: boolean;
  /** Set if the request is a step of a transaction across shards. */
  readonly partStep?: TransactionStep | undefined;
  /** Says more exactly than `keys` which queued parts the request must wait for. */
  readonly claims?: readonly KeyClaim[] | undefined;
}

/** Decides whether a plain read may run on the records that it has fetched. */
export interface PlainReadValidator {
  /** Ends with one of its callbacks. After `fetchAgain` it is called again. */
  fetched(pass: (failure: string | null) => void, fetchAgain: () => void): void;
}

/** Prepares `next` as a follow-up of `before`: it serves the same client and inherits the deadline. */
export function inheritRequestClientAndDeadline(
  next: CoordinatorRequestOrigin,
  before: CoordinatorRequestOrigin,
  operation: Operation | null,
): void {
  next.hold = before.hold;
  next.moved = before.moved;
  next.incoming = before.incoming;
  next.deadline = operation?.deadline ?? before.deadline ?? 0;
}

/** One key of an operation, with the record that the coordinator has fetched for it. */
export class CoordinatorOperationKey implements KeyWithDbAndSlot {
  /** The pinned local entry. It is set for plain writes, and for plain reads that this node answers alone. */
  entry: RecordCacheEntry | undefined = undefined;
  /** The key's entry while the operation is in a register, which writes only through proposals. */
  registerEntry: RecordCacheEntry | undefined = undefined;
  /** The record that a quorum read or the register supplied. It is used when `entry` is undefined. */
  found: KeyRecord | null = null;
  /** The local group commit that must be logged before `found` may be shown to the client. */
  foundSeq = 0;
  /** True while `found` stands in for the record of `entry`, which replication may change. */
  private isFrozen = false;

  constructor(
    readonly db: number,
    readonly slot: number,
    readonly key: string,
  ) {}

  /** Gives the key the record that its register has for it. */
  take(entry: RecordCacheEntry, record: KeyRecord | null): void {
    this.entry = undefined;
    this.registerEntry = entry;
    this.found = record;
  }

  /** Lets go of the record, which neither the cache nor the ledger counts while the request waits anew. */
  forget(): void {
    this.entry = this.registerEntry = undefined;
    this.found = null;
  }

  /** The key's entry in this node's cache. It is undefined only for a quorum read, which writes nothing. */
  get cached(): RecordCacheEntry | undefined {
    return this.entry ?? this.registerEntry;
  }

  get record(): KeyRecord | null {
    return this.entry === undefined || this.isFrozen ? this.found : (this.entry.record ?? null);
  }

  /** Keeps the record as it is, for a run that goes on in later turns. */
  freeze(): void {
    this.found = this.record;
    this.isFrozen = true;
  }

  /** Ends `freeze`. Returns true if the record has changed meanwhile. */
  thaw(): boolean {
    const frozen = this.record;
    this.isFrozen = false;
    return this.record !== frozen;
  }

  /**
   * The local group commit that must be logged before the record may be shown to the client, or 0 if there is
   * none.
   */
  get dirtySeq(): number {
    return this.entry === undefined ? this.foundSeq : this.entry.dirtySeq;
  }
}

function placeOf({ db, slot, key }: KeyWithDbAndSlot): CoordinatorOperationKey {
  return new CoordinatorOperationKey(db, slot, key);
}

function placesOf(keys: RequestKeys): CoordinatorOperationKey[] {
  // Use an array literal for one key: V8 reserves 17 elements for an array on its first `push`.
  if (keys.count === 1) return [placeOf(keys.at(0))];
  const places: CoordinatorOperationKey[] = [];
  for (let i = 0; i < keys.count; i++) places.push(placeOf(keys.at(i)));
  return places;
}

/**
 * Thrown to abort a run without any effect, because it needs data that is not loaded. The operation runs
 * again once `obtain` calls `done`. The default `obtain` suits a run that lacks only keys.
 */
export class DataNotLoaded {
  constructor(readonly obtain: (done: () => void) => void = (done) => done()) {}
}

/**
 * The interface of a `ReplicationBatch` that operations use. It sends their writes to the replicas, and ends
 * them once the outcome is known.
 */
export interface ReplicationBatchHandle {
  /** The ring epoch by which its replicas were chosen. */
  readonly epoch: number;
  add(operation: Operation): void;
}

/** The coordinator's methods that an operation calls. */
interface Owner {
  /**
   * Adds a key that a running operation turns out to need. Returns false if the key's record cannot be had at
   * once, or may not be changed at the moment.
   */
  reach(operation: Operation, db: number, slot: number, key: string): boolean;
  readonly holds: { suspend(operation: Operation): SuspendedRun | null };
  fetched(operation: Operation): void;
  neededInRegister(operation: Operation): number;
  hold(record: KeyRecord | null): () => void;
  ended(operation: Operation): void;
  replace(operation: Operation, index: number, next: KeyRecord): void;
  raiseMarks(operation: Operation, marks: readonly number[]): void;
}

/** The coordinator's state for one request that is under way. */
export class Operation implements RecordLoadListener, QuorumReadCaller {
  /** The request's keys with their records, in the request's order. */
  readonly places: CoordinatorOperationKey[];
  readonly isWrite: boolean;
  /** When the operation times out, by `Clock.elapsed`. 0 means that no deadline is set yet. */
  deadline: number;
  /**
   * The number of things that the operation waits for before it can go on; each ends with a call of
   * `fetched`. `failure` is the first error line, or null.
   */
  pending = 1;
  failure: string | null = null;
  /** The number of replicas that must confirm the write's shipment. */
  needed = 0;
  wrote = false;
  /** The writes of a tentative run, its *drafts*, or null if writes take effect at once. */
  overlay: WriteOverlay<KeyRecord> | null = null;
  /** Set while the run goes on over several turns, and from then until the operation ends. */
  suspension: SuspendedRun | null = null;
  /** False for the operation of a run without keys, which no coordinator has started. It can reach no key. */
  isBegun = false;
  /** True for a read that the leader answers from its own records, under its lease. */
  isLeased = false;
  /** True while a write that changed nothing waits until enough replicas have the records that it read. */
  isConfirming = false;
  /**
   * True once the operation has been passed to a register. A run that lacks data can then wait for it (see
   * `obtain`) and be repeated.
   */
  mayWait = false;
  /**
   * Set if the last run was suspended, or lacked something. It completes the run or waits for what was
   * lacking, and then calls `done`. Null otherwise. Outside a register only a lone command sets it without a
   * suspension.
   */
  obtain: DataNotLoaded['obtain'] | null = null;
  /**
   * True if this step runs in a slot's register behind steps whose writes are not chosen yet. A scan
   * of the keyspace would miss those writes.
   */
  isAhead = false;
  /** Set by the leader of a shard. */
  horizon: ExpiryWatermarkGate | null = null;
  /** In a register, the writes of the steps before this one in its batch, which the store lacks as yet. */
  earlierWrites: WriteOverlay<{ db: number; key: string; record: KeyRecord }> | undefined = undefined;
  /** In a cluster with several shards, the queue of the register in which the operation runs. */
  parts: TransactionPartQueue | undefined = undefined;
  /** For a plain read: its check, or null if it needs none for its present records. */
  check: PlainReadValidator | null | undefined = undefined;
  /**
   * The shipment that takes the operation's writes to the replicas (the first one, if there are several). It
   * is null until the operation writes, and while its writes go only through a register.
   */
  shipment: ReplicationBatchHandle | null = null;
  /** The reply of an earlier attempt, which is given once enough replicas have confirmed its keys. */
  storedAnswer: string | undefined = undefined;
  /**
   * The queue that keeps the sender's writes to a slot in order; cleared once the operation runs or fails.
   * `place` is the operation's position in that queue, or null if it is not queued.
   */
  order: SenderWriteOrder | undefined;
  place: SenderWriteQueueEntry | null = null;
  /** Functions that release the pages of large values that were read before the operation's other keys. */
  private releases: (() => void)[] | null = null;

  constructor(
    readonly request: CoordinatorRequest,
    private readonly owner: Owner,
    /** The store's `committedSeq` when the operation began. */
    readonly begunSeq = 0,
  ) {
    this.places = placesOf(request.keys);
    this.isWrite = request.isWrite;
    this.order = request.order;
    this.deadline = request.deadline ?? 0;
  }

  get count(): number {
    return this.places.length;
  }

  /**
   * How many replicas the operation's level needs, or 0 if its register's majority is enough. The number
   * follows the ring, which may change while the operation is queued or proposed.
   */
  get neededInRegister(): number {
    return this.owner.neededInRegister(this);
  }

  /**
   * Whether the record of any key is damaged, is being reloaded, or could not be written to the disk. This is
   * rare.
   */
  get hasDiskTrouble(): boolean {
    for (const { entry } of this.places)
      if (
        entry !== undefined &&
        (entry.record === undefined || entry.lost || asReplicaCacheEntry(entry).unwritten !== null)
      )
        return true;
    return false;
  }

  /** Adds a key to the operation and to its request. */
  addKey(db: number, slot: number, key: string): CoordinatorOperationKey {
    const place = new CoordinatorOperationKey(db, slot, key);
    this.request.keys.add(db, slot, key);
    this.places.push(place);
    return place;
  }

  record(index: number): KeyRecord | null {
    const place = this.places[index];
    const { overlay } = this;
    return overlay === null
      ? place.record
      : overlay.admit(place.db, overlay.read(place.cached!) ?? place.record);
  }

  /** The locks under which the operation runs: those of its long command, or of its own suspension. */
  get hold(): object | undefined {
    return this.suspension?.hold ?? this.request.hold;
  }

  /**
   * Called when the local record of a key that this node reads alone has been loaded. A damaged record is
   * reported as lost, because the key has no other replica.
   */
  loaded(entry: RecordCacheEntry): void {
    this.failure ??= entry.corrupt ? DAMAGED_VALUE_ERROR : entry.loadFailure;
    this.owner.fetched(this);
  }

  readDone(read: QuorumKeyRead, record: KeyRecord | null, failure: string | null): void {
    const place = this.places[read.index];
    // A read that confirms a write which changed nothing may, after a failed commit, lack the record that the
    // write saw. Then keep that record and its commit's number, so that `ReadsAwaitingLocalLogWrite` finds
    // the failure.
    if (!this.isConfirming || contextDominates(record?.context ?? [], place.found?.context ?? [])) {
      place.found = record;
      place.foundSeq = read.ownSeq;
    }
    // Keep this huge record's pages while other keys are still being fetched. Copying another key's value may
    // take longer than the pages would otherwise stay.
    if (this.pending > 1 && isHugeRecord(record)) this.holdPages(record);
    this.failure ??= failure;
    this.owner.fetched(this);
  }

  /** Keeps the records that the run saw until the operation ends, whatever becomes of their entries. */
  keepRecords(): void {
    for (const place of this.places) {
      place.freeze();
      this.holdPages(place.record);
    }
  }

  private holdPages(record: KeyRecord | null): void {
    this.releases ??= [];
    this.releases.push(this.owner.hold(record));
  }

  /** Runs `work` on an overlay, so that it has no effect if it lacks data or throws. */
  runAsDraft<Result>(work: () => Result): Result | DataNotLoaded {
    const overlay = new WriteOverlay<KeyRecord>();
    const result = this.runOn(overlay, work);
    if (!(result instanceof DataNotLoaded)) this.commit(overlay);
    return result;
  }

  /** Runs `work`, which reads through the overlay and writes only to it. */
  runOn<Result>(overlay: WriteOverlay<KeyRecord>, work: () => Result): Result | DataNotLoaded {
    this.overlay = overlay;
    try {
      return work();
    } catch (thrown) {
      if (!(thrown instanceof DataNotLoaded)) throw thrown;
      return thrown;
    } finally {
      this.overlay = null;
    }
  }

  /** Makes the overlay's drafts the writes of this operation. */
  commit(overlay: WriteOverlay<KeyRecord>): void {
    const { keys } = this.request;
    overlay.forEach((record, { db, key }) => void this.owner.replace(this, keys.indexOf(db, key), record));
    // Raise the flush marks last, because they must also void this run's writes from before the flush.
    if (overlay.marks !== undefined) this.owner.raiseMarks(this, overlay.marks.all);
  }

  /** Whether the operation's writes currently go to an overlay. */
  get isDraft(): boolean {
    return this.overlay !== null;
  }

  /**
   * Adds a key to the running operation, and returns its index. In a sharded cluster it must be in the same
   * slot as the others. Throws `DataNotLoaded` if its record must be fetched first.
   */
  reach(db: number, slot: number, key: string): number {
    const source = this.suspension?.source;
    const isAdded = source
      ? source.reach(db, slot, key)
      : this.isBegun && this.owner.reach(this, db, slot, key);
    if (!isAdded) throw new DataNotLoaded();
    this.suspension?.holdNewKeys();
    return this.count - 1;
  }

  /**
   * Lets the run go on in later turns; it must then set `obtain` and return. Returns false if another long
   * script or command is running.
   */
  suspend(): boolean {
    this.suspension ??= this.owner.holds.suspend(this);
    return this.suspension !== null;
  }

  /** Releases the keys of a suspended run. The next call of `CoordinatorRequest.run` starts anew. */
  endSuspension(): void {
    const { suspension } = this;
    this.suspension = null;
    if (suspension !== null) for (const end of suspension.onEnd) end();
  }

  /** Ends the operation and reports the outcome to its request. Null means success. */
  end(failure: RequestFailure | null): void {
    if (failure === null && this.storedAnswer !== undefined) return this.replay(this.storedAnswer);
    const { step, outgrowsStep } = this.request;
    // The sender gets this failure instead of the logged reply, and it says nothing of earlier attempts.
    if (failure !== null && step !== undefined) step.isReplyFinal = false;
    this.leave(outgrowsStep);
    this.request.finish(failure);
    step?.finished();
  }

  /** Ends the operation with a complete error line, as the store and quorum reads produce them. */
  fail(line: string): void {
    this.end(RequestFailure.parse(line));
  }

  /** Ends a step with its stored reply, because an earlier attempt was already applied. */
  replay(answer: string): void {
    this.leave();
    this.request.step!.replay(answer);
  }

  /**
   * Sends the request on to its slot's leader, because this node cannot run it as the leader. If the request
   * cannot be sent on, it ends with `failure`.
   */
  move(failure: RequestFailure, bounce?: ForwardRejectionCode): void {
    const { moved } = this.request;
    if (moved === undefined) return this.end(failure);
    this.leave(true);
    moved(bounce);
  }

  private leave(runsAnew = false): void {
    this.endSuspension();
    if (this.releases !== null) for (const release of this.releases) release();
    this.owner.ended(this);
    if (!runsAnew) return;
    this.obtain = null;
    for (const place of this.places) place.forget();
  }
}

import { assert } from '../../../storage/invariants.js';
import type { RecordCacheEntry } from '../../../storage/records/index.js';
import { NO_BALLOT } from '../../paxos/index.js';
import { disksPreventCatchUp, lacksWritableMajority } from '../../rpc/index.js';
import { type BlockedClientQueues, TasksAwaitingBlockedPops } from '../blocked/blocked-first.js';
import { BatchWithBlockedClients } from '../blocked/serving-batch.js';
import { LEADER_DISK_FAILING_ERROR } from '../refusals.js';
import type { ReplyLog } from '../reply-log.js';
import { cacheEntriesOfTasks, isExactlyOnceTask, isReadOperation, type Task } from '../task.js';
import type { LeaderBatchState } from './batch.js';
import type { LastProposalKey } from './chain.js';
import { NonConflictingReadBatch, TenureCheck } from './early-reads.js';
import { LeaderExpiryWatermark } from './expiry-horizon.js';
import { pinReplyLogs, type ReplyLogEntries } from './internal-keys.js';
import { KeysAwaitingVoterCatchUp } from './lagging-keys.js';
import { Leader, type LeaderHost } from './leader.js';
import type { OutstandingPrepare } from './prepare-phase.js';
import { LeaderSubtransactionQueue, taskEndsSubtransaction } from './queued-parts.js';
import { ProposalBatchingDelay } from './round-delay.js';
import { isMajorityWithSelf } from './round-time.js';
import type { AcceptRound, PrepareRound } from './rounds.js';
import { ShardBatch } from './shard-batch.js';
import { noteLeaderQueueProgress, returnTasksToSenders } from './waiting.js';

/**
 * A reply log that no step has used for this long is dropped from memory, in ms. It is reloaded from its key
 * when needed.
 */
const FORGET_MS = 5000;
/**
 * Readers make a node run for the lead at most this often, in ms. Two nodes that each take the other for dead
 * would otherwise keep deposing each other.
 */
const READERS_ELECT_MS = 5000;
/**
 * The same for a search, if this node has no rival or sees all nodes. A ring change may end several
 * tenures in a row.
 */
const UNRIVALLED_ELECT_MS = 1000;
/**
 * A leader that a ring change has replaced stands back for this long, in ms. Steps are still on their way to
 * it, and it would depose its successor for each. Later ones come from senders that cannot use the successor.
 */
const STAND_BACK_MS = 400;
/** A batch of this many ms is worth extra writes to sockets, so that nobody waits for it needlessly. */
const LONG_BATCH_MS = 1;

/**
 * Leads the register of one shard. Operations run in order of arrival. Every new proposal writes the chain
 * key (`chain.ts`); an inherited one may be proposed again in part. A batch that writes nothing is answered
 * once a majority has confirmed the tenure, or under a read lease.
 */
export class ShardLeader extends Leader {
  /** True while a batch is running, when its writes are not yet proposed. */
  isRunning = false;
  readonly horizon: LeaderExpiryWatermark;
  private waitsForHorizon = false;
  readonly parts: LeaderSubtransactionQueue;
  private readonly lagging: KeysAwaitingVoterCatchUp;
  private readonly blockedFirst: TasksAwaitingBlockedPops;
  private readonly roundDelay: ProposalBatchingDelay;
  private readonly replyLogs = new Map<number, ReplyLog>();
  /**
   * The ballot round in which this leader first proposed the chain key (`chain.ts`), or Infinity if it has
   * not yet. Once that round is chosen, no earlier leader's proposal can be chosen.
   */
  private linkRound = Number.POSITIVE_INFINITY;
  private readonly tenureCheck: TenureCheck;
  private hasNewReads = false;
  /**
   * True if the last batch left a task waiting for room for its reply. No read runs early meanwhile, or reads
   * could take that room for ever.
   */
  private lacksRoom = false;
  /** Tasks that have run without writing, and wait for a majority to confirm the tenure. */
  private confirming: Task[] = [];
  /**
   * How many of the `confirming` tasks had run when the current tenure check began, and when the current
   * round began.
   */
  private beforeCheck = 0;
  private beforeRound = 0;
  /**
   * Whether the leader has fetched records since the last batch. If so, the next batch does not wait for the
   * records of newer tasks; under load there are always more.
   */
  private hasFetched = false;
  /** The last time (`Clock.elapsed`) at which `advance` found this node to be the shard's coordinator. */
  private ledMs = Number.NEGATIVE_INFINITY;
  /** Whether this node was the shard's coordinator at the last `advance`. */
  private wasCoordinator = false;
  /** How long an average task of the last batch ran. */
  private taskMs = 0;
  private standsBackUntilMs = Number.NEGATIVE_INFINITY;
  /** When readers last made this node run for the lead, and whether they wait for its first proposal. */
  private electedMs = Number.NEGATIVE_INFINITY;
  private isLinkWanted = false;

  constructor(register: number, world: LeaderHost, blocked: () => BlockedClientQueues | null) {
    super(register, world);
    this.blockedFirst = new TasksAwaitingBlockedPops(world, this.queue, blocked, () => world.plan(this));
    this.tenureCheck = new TenureCheck(register, world, {
      takeId: () => world.takeId(this),
      ended: (ask) => this.confirmed(ask),
      lost: (promised) => this.lose(promised),
      hopeless: () => this.lose(NO_BALLOT),
    });
    this.roundDelay = new ProposalBatchingDelay(world.clock, () => world.plan(this));
    this.horizon = new LeaderExpiryWatermark(world, {
      hasWritten: (entry) => this.knownKeys.isWritten(entry),
      wake: () => this.heldTasks.wake(),
    });
    this.parts = new LeaderSubtransactionQueue(register, world, () => this.heldTasks.wake());
    this.lagging = new KeysAwaitingVoterCatchUp(register, world, () => this.heldTasks.wake());
  }

  override get waiting(): number {
    return super.waiting + this.confirming.length;
  }

  override get idle(): boolean {
    return super.idle && this.replyLogs.size === 0 && this.tenureCheck.id === undefined;
  }

  get isCaughtUp(): boolean {
    return this.tenure !== 0 && this.catchUp.isDone(this.tenure);
  }

  /** The number of the tenure if this node has every chosen write and knows of no rival, and otherwise 0. */
  get steadyTenure(): number {
    return this.isSteady && this.isCaughtUp && this.hasOwnPromise ? this.tenure : 0;
  }

  /** Identifies the time since this node won the lead, whichever members came or went. It is 0 otherwise. */
  get term(): number {
    return this.tenure !== 0 ? this.first.round : 0;
  }

  get hasLongScript(): boolean {
    return this.heldTasks.suspended !== null;
  }

  /**
   * Works towards a `steadyTenure` although no operation may be waiting. Call it repeatedly. `isNeeded` means
   * that a reader, which may be the long script, cannot do without it.
   */
  becomeSteady(isNeeded = false): void {
    const { world } = this;
    if (isNeeded) world.scriptClaims.readerWaits(this.register);
    // If a reader needs this leader, do not wait for the queue to empty. The queued steps may all wait for a
    // long script, here or in another shard, which in turn waits for that reader.
    const isStalled = isNeeded && !this.busy && !this.inherited.any;
    const seesAll = world.topology().liveReplicas(this.register) === world.topology().sizeOf(this.register);
    const pauseMs = isNeeded && (this.hasOwnPromise || seesAll) ? UNRIVALLED_ELECT_MS : READERS_ELECT_MS;
    if (!(super.idle || isStalled) || world.store.writeError !== null) return;
    // The catch-up needs a majority of replicas that have promised, and only a new prepare phase gets them.
    const peers = this.isCaughtUp ? this.promised : this.catchUp.comparable(this.promised);
    if (!this.hasOwnPromise || !isMajorityWithSelf(world.topology(), this.register, peers)) {
      if (
        world.elapsedMs() - this.electedMs < pauseMs ||
        disksPreventCatchUp(world.topology(), this.register)
      )
        return;
      // Do not end the tenure while tasks that have run under it still wait for their replies.
      if (this.isRunning || this.confirming.length > 0) return;
      this.electedMs = world.elapsedMs();
      this.endTenure();
    }
    this.isLinkWanted = true;
    this.wanted = true;
    world.plan(this);
  }

  /** Readers wait for a catch-up with a replica that has Merkle trees, and that one may answer last. */
  protected override needsMorePromises({ answers }: PrepareRound): boolean {
    const topology = this.world.topology();
    if (!this.isLinkWanted || topology.failedRecounts.length === 0) return false;
    const peers = this.catchUp.comparable(this.promised.union(answers));
    return !isMajorityWithSelf(topology, this.register, peers);
  }

  private get hasOwnPromise(): boolean {
    return this.world.acceptor.follows(this.register, this.world.proposer);
  }

  private get isSteady(): boolean {
    return (
      this.isLinked &&
      (this.parts.queue.isLoaded || this.world.topology().shards <= 1) &&
      !this.inherited.any &&
      this.world.tenureVersion(this.register) === this.membershipVersion
    );
  }

  /** Whether a new proposal of this tenure has been chosen. Inherited ones do not count (`linkRound`). */
  private get isLinked(): boolean {
    // Under one tenure the ballot rises only when a proposal is chosen. So a ballot above `linkRound` shows
    // that one of this leader's own has been.
    return this.ballot.round > this.linkRound;
  }

  override questionOf(id: number): OutstandingPrepare {
    return id === this.tenureCheck.id ? this.tenureCheck : this.preparePhase;
  }

  /** Queues the task and starts loading its records at once, in parallel with the current round. */
  override take(task: Task): void {
    super.take(task);
    task.operation.horizon = this.horizon;
    this.blockedFirst.arrived(task);
    if (taskEndsSubtransaction(task)) this.heldTasks.wake();
    this.hasNewReads ||= isReadOperation(task.operation);
    for (const entry of task.entries) if (entry.record === undefined) this.world.store.load(entry, NOBODY);
  }

  override advance(): void {
    const { world } = this;
    this.wasCoordinator = world.topology().firstLive[this.register] === world.topology().self;
    const standsBack = !this.wasCoordinator && this.isJustReplaced;
    if (this.wasCoordinator) this.ledMs = world.elapsedMs();
    // Another node is the coordinator, so return the steps that arrived while this node still was. Two
    // leaders would keep undoing each other's long steps.
    else
      returnTasksToSenders(
        world,
        this.queue,
        (task) => isExactlyOnceTask(task) && (standsBack || task.sinceMs < this.ledMs),
      );
    // The node that replaces this leader has taken the lead. Its first proposal decides this node's last
    // round, so lead again only if tasks wait for that outcome.
    if (standsBack && !this.hasOwnPromise && this.queue.length === 0) {
      this.wanted = this.doubts.waiting > 0;
      return;
    }
    // Too few disks can store a vote, so no round will end. Reads that are sent again do without the register
    // (`diskless-read.ts`), but a retry must first look into the reply log.
    if (lacksWritableMajority(world.topology(), this.register)) {
      this.doubts.returnSteps(world);
      returnTasksToSenders(
        world,
        this.queue,
        ({ operation }) => isReadOperation(operation) && !operation.request.step?.id.isRetry,
      );
    }
    super.advance();
  }

  private get isJustReplaced(): boolean {
    if (this.world.elapsedMs() >= this.standsBackUntilMs) return false;
    const topology = this.world.topology();
    // This node yields only while it is a replica and another one is first in line. If it is about to stop
    // but the others have no majority without it, its own steps come back to it, and it must run them.
    return (
      topology.isReplica[this.register] === 1 && topology.firstLiveReplica(this.register) !== topology.self
    );
  }

  override replicasChanged(): void {
    if (this.wasCoordinator) this.standsBackUntilMs = this.world.elapsedMs() + STAND_BACK_MS;
    super.replicasChanged();
  }

  protected override park(): void {
    const { lagging } = this;
    this.blockedFirst.retry();
    super.park();
    this.blockedFirst.park();
    if (!this.busy && lagging.arePossible) this.queue.park(({ entries }) => entries.some(lagging.delays));
    const mustWait = this.horizonTest();
    if (mustWait !== undefined) this.queue.park((task) => !task.isHeld && mustWait(task, task.entries));
    if (!this.busy) this.parts.arrange(this.queue);
    if (this.hasNewReads && !this.lacksRoom) this.readEarly();
  }

  /** Returns a test for the tasks that must wait for the horizon, or undefined if that has passed. */
  private horizonTest(): LeaderBatchState['isBlocked'] | undefined {
    const now = this.world.now();
    if (this.horizon.at(now) === now) return undefined;
    return (_, entries) => {
      const mustWait = entries.some((entry) => this.horizon.hides(entry, now));
      this.waitsForHorizon ||= mustWait;
      return mustWait;
    };
  }

  protected override termBegins(): void {
    super.termBegins();
    this.horizon.begin();
  }

  private readEarly(): void {
    const { world } = this;
    this.hasNewReads = false;
    // Reads run early only if this leader has caught up under its tenure (it is steady). Otherwise its
    // records may lack a write that is or will be chosen, so the reads keep their places, and run in a normal
    // batch.
    if (!this.isSteady || this.senders.isAsking || world.store.writeError !== null || world.isPaused(this))
      return;
    const tasks = this.queue.first();
    const replyLogEntries = pinReplyLogs(world.store, tasks, this.register);
    const batch = new NonConflictingReadBatch(
      world,
      tasks,
      this.batchState(replyLogEntries, this.knowsSettled),
    );
    this.run(batch, tasks);
    for (const entry of replyLogEntries.values()) world.store.unpin(entry);
    this.confirm(batch.waiting);
  }

  /** With a long script or command, any batch may be the one that writes its large result. */
  get expectsLongBatch(): boolean {
    const { length } = this.queue.waiting;
    return !this.busy && length > 0 && (this.hasLongScript || length * this.taskMs >= LONG_BATCH_MS);
  }

  private batchState(replyLogEntries: ReplyLogEntries, knows: LeaderBatchState['knows']): LeaderBatchState {
    const { isBlocked, lacks } = this.heldTasks;
    const { register, replyLogs } = this;
    const parts = this.parts.queue.isLoaded ? this.parts.queue : undefined;
    const state = { register, replyLogs, replyLogEntries, parts, knows, isBlocked, lacks };
    const mustWait = this.horizonTest();
    if (mustWait !== undefined)
      state.isBlocked = (task, entries) => mustWait(task, entries) || isBlocked(task, entries);
    return state;
  }

  private run(batch: ShardBatch, tasks: readonly Task[]): void {
    this.queue.leave(tasks.length);
    this.isRunning = true;
    batch.run();
    this.isRunning = false;
    this.taskMs = (this.world.elapsedMs() - batch.begunMs) / Math.max(1, batch.waiting.length);
    this.lacksRoom = batch.lacksRoom;
    this.queue.putFirst(batch.again);
  }

  /**
   * Queues tasks that wrote nothing, to be answered once a majority has confirmed that this node still leads.
   * One such check runs at a time, in parallel with rounds, and covers the tasks that had run when it began.
   */
  private confirm(tasks: readonly Task[]): void {
    const isFirst = this.confirming.length === 0;
    this.confirming = this.confirming.concat(tasks);
    // Answer under the lease only if no earlier task waits for confirmation. Such a task may have to run
    // again, and would then show a newer state than these later ones.
    if (isFirst) this.answerLeased();
    if (this.confirming.length > 0) this.checkTenure();
  }

  /** Ends a `steadyTenure` unless a majority confirms it. */
  doubtTenure(): void {
    this.checkTenure();
    this.world.plan(this);
  }

  private checkTenure(): void {
    // A tenure check is already running, but it began before the newer tasks ran, so it does not cover them.
    // `confirmed` starts the next one.
    if (this.tenureCheck.id !== undefined) return;
    const { round, proposer } = this.ballot;
    this.beforeCheck = this.confirming.length;
    // This is the last chosen ballot. Its voters have promised the next, so they answer without a disk write.
    this.tenureCheck.start({ round: round - 1, proposer }, [], [], false, this.first);
  }

  /**
   * Answers the first tasks as far as the read lease covers them. None may pass a task that can run again.
   */
  private answerLeased(): void {
    const { confirming, world } = this;
    // The lease is checked after the tasks ran. While it holds, a majority withholds its promises from every
    // rival (`read-lease/grants.ts`), so no other leader can have written.
    const asking = confirming.findIndex(({ operation }) => !world.isLeased(operation.request));
    const tasks = this.takeConfirming(asking === -1 ? confirming.length : asking);
    noteLeaderQueueProgress(world, tasks[0]);
    for (const task of tasks) world.end(task, null);
  }

  private confirmed({ answers }: PrepareRound): void {
    assert(this.isLinked, 'a leader answers nothing before one of its own proposals is chosen');
    assert(
      isMajorityWithSelf(this.world.topology(), this.register, answers),
      'a majority confirms the tenure for a read',
    );
    // A majority had promised no rival after these tasks ran, so no rival had chosen a write before they ran.
    const tasks = this.takeConfirming(this.beforeCheck);
    noteLeaderQueueProgress(this.world, tasks[0]);
    for (const task of tasks) this.world.end(task, null);
    this.confirm([]);
  }

  /**
   * Adds the reads that ran before the round, and still wait for a tenure check, to the round's tasks.
   * Otherwise such a read could run again after a later step of its connection was answered.
   */
  protected override roundEnds(round: AcceptRound): void {
    this.roundDelay.roundEnded(round.time.startedMs, round.tasks.length, this.queue.waiting.length);
    if (this.beforeRound > 0) round.tasks = this.takeConfirming(this.beforeRound).concat(round.tasks);
  }

  private takeConfirming(count: number): Task[] {
    this.beforeCheck = Math.max(0, this.beforeCheck - count);
    this.beforeRound = Math.max(0, this.beforeRound - count);
    return this.confirming.splice(0, count);
  }

  /**
   * Aborts a prepare request that waits for long copies of collections, so that it is repeated without their
   * keys. The request is not aborted while earlier leaders' proposals are unresolved, since they may need
   * those keys.
   */
  private parkLongCopies(): void {
    const copies = this.inherited.any ? [] : this.preparePhase.longCopies;
    for (const [entry, peer] of copies) this.lagging.copyFrom(peer, entry);
    if (copies.length > 0) this.leave('preparing');
  }

  override tick(now: number): void {
    for (const [name, { usedMs }] of this.replyLogs)
      if (now - usedMs > FORGET_MS) this.replyLogs.delete(name);
    this.missed();
    this.parkLongCopies();
    if (this.waitsForHorizon) {
      this.waitsForHorizon = false;
      this.world.progress.made();
      this.heldTasks.wake();
    }
    if (!this.busy && this.isSteady && this.parts.delaysLong(this.queue)) this.doubtTenure();
    this.tenureCheck.tick(now);
    this.blockedFirst.tick();
    super.tick(now);
    // Unpin the kept entries here, because an idle leader gets no further tick.
    if (super.idle) this.keep([]);
  }

  override peerDown(peer: number): void {
    super.peerDown(peer);
    this.tenureCheck.peerDown(peer);
  }

  /** The leader of a shard always catches up, as soon as its first proposal is chosen. */
  protected missed(): void {
    // Catch up only after a proposal of this tenure is chosen. Until then an earlier leader's proposal could
    // still be chosen after the rows were compared.
    if (this.isLinked) this.catchUp.goOn(this.tenure, this.promised);
  }

  protected override endTenure(): void {
    super.endTenure();
    this.isLinkWanted = false;
    this.tenureCheck.drop();
    // These tasks may have read stale records. They wrote nothing, so they can run again.
    this.queue.putFirst(this.takeConfirming(this.confirming.length));
    // Drop the cached reply logs. They may have replies of a round that is never chosen, and lack those of a
    // rival leader.
    this.forgetUnchosen();
    this.linkRound = Number.POSITIVE_INFINITY;
  }

  private forgetUnchosen(): void {
    this.replyLogs.clear();
    this.parts.queue.forget();
  }

  protected runNext(): void {
    const { world } = this;
    const first = this.queue.first();
    // Readers and a suspended script need this leader to catch up, which it does only after its first
    // proposal. They write nothing, so the chain key may have to be proposed alone.
    const needsCatchUp = this.isLinkWanted || this.hasLongScript;
    const mustLink = needsCatchUp && !this.isLinked && world.store.writeError === null;
    if (first.length === 0 && !mustLink) return;
    if (this.isLinked && !this.hasMoreWork && this.roundDelay.delays(this.queue.waiting.length)) return;
    this.wanted = mustLink && this.isLinkWanted;
    // With a failing disk this node cannot vote, and the round would end in doubt. Let another replica lead.
    if (world.store.writeError !== null) return this.handOn(LEADER_DISK_FAILING_ERROR);
    const { chain, replyLogEntries, all: own } = this.keepInternal(first, this.parts.pin());
    if (this.cannotFollow(chain)) return;
    // Decide this first: a fetch of missing records may lose the tenure before it returns.
    const isLinkAlone = first.length === 0 && own.every(this.knows);
    const tasks = this.readyTasks(first, own);
    if ((tasks.length === 0 && !isLinkAlone) || this.mustWait(tasks)) return;
    this.hasFetched = false;
    const { lagging } = this;
    const knows = lagging.arePossible
      ? (entry: RecordCacheEntry) => this.knows(entry) && !lagging.delays(entry)
      : this.knows;
    // Until its first proposal is chosen, a leader may adopt another leader's proposal, which would make the
    // cached reply logs stale.
    if (!this.isLinked) this.forgetUnchosen();
    this.parts.load();
    const state = this.batchState(replyLogEntries, knows);
    const blocked = this.blockedFirst.blocked();
    const batch =
      blocked === null
        ? new ShardBatch(world, tasks, state)
        : new BatchWithBlockedClients(world, tasks, state, this.blockedFirst, blocked);
    this.run(batch, tasks);
    this.hasMoreWork = batch.isFull || this.queue.waiting.length > batch.again.length;
    this.blockedFirst.batchEnded();
    // If parts of transactions are queued, propose even without writes. Until a proposal of this tenure is
    // chosen, each batch loads the parts anew, which wakes the tasks that wait for them.
    const linksForParts = !this.isLinked && !this.parts.queue.isEmpty;
    if (batch.waiting.length > 0 || mustLink || linksForParts) this.conclude(batch, chain);
    else if (batch.again.length < tasks.length) world.plan(this);
  }

  private conclude(batch: ShardBatch, chain: LastProposalKey): void {
    batch.writeReplyLogs();
    this.parts.save(batch);
    if (batch.isTooLarge) {
      // The batch is too large, and its writes are discarded. Discard the cached reply logs and any suspended
      // run too, since they may already depend on those writes.
      this.forgetUnchosen();
      this.parts.load();
      this.heldTasks.suspended?.spoil();
      batch.refuseOversized();
      this.queue.putFirst(batch.waiting);
      return this.world.plan(this);
    }
    // A batch without writes needs no round, unless no proposal of this tenure has been chosen yet. In that
    // case a replica outside the majority may hold an earlier leader's proposal, which could otherwise take
    // effect after a read has shown that it did not.
    if (batch.written.size === 0 && this.isLinked) {
      this.confirm(batch.waiting);
      return this.world.plan(this);
    }
    // Every proposal writes the chain key, so any two conflict. Once this one is chosen, no proposal that it
    // has not seen can be chosen. That also protects this batch's reads, whose keys therefore need not be
    // proposed.
    chain.link(batch);
    assert(batch.written.has(chain.entries[1]), 'every proposal writes the chain key');
    this.beforeRound = this.confirming.length;
    this.linkRound = Math.min(this.linkRound, this.ballot.round);
    for (const task of batch.waiting) task.decided = true;
    this.propose(batch.written.values(), batch.waiting);
  }

  /**
   * Returns the tasks at the front of the queue that can run, because their records and the internal keys in
   * `own` are up to date. Returns none if it starts to fetch missing records instead.
   */
  private readyTasks(tasks: Task[], own: readonly RecordCacheEntry[]): Task[] {
    const { knows } = this;
    const count = own.every(knows) ? tasks.findIndex(({ entries }) => !entries.every(knows)) : 0;
    if (count === -1) return tasks;
    if (count > 0 && this.hasFetched) return tasks.slice(0, count);
    this.hasFetched = true;
    const unknown = [...own, ...cacheEntriesOfTasks(tasks)].filter((entry) => !knows(entry));
    // After the catch-up this node's disk has every chosen write. Before it, only a majority has.
    if (this.catchUp.isDone(this.tenure)) this.isLoading(unknown);
    else this.askFor(unknown);
    return [];
  }

  private readonly knowsSettled = (entry: RecordCacheEntry): boolean =>
    !entry.unsettled && this.knows(entry) && !this.blockedFirst.isOwed(entry);
}

const NOBODY = { loaded: (): void => {} };

import type { RecordEntry } from '../../../storage/records/index.js';
import { ONLY_GROUP } from '../../ring/index.js';
import { lacksWriters, OUT_OF_TURN } from '../../rpc/index.js';
import { highestHlc, stateOf } from '../../versions/index.js';
import { NO_BALLOT } from '../ballot.js';
import type { Journal } from '../journal.js';
import { NO_VOTES, TOO_LARGE } from '../refusals.js';
import { entriesOf, isRead, isStep, type Task, tooLate } from '../task.js';
import { TOO_FAR_AHEAD } from './batch.js';
import { CatchUp } from './catch-up.js';
import { Chain } from './chain.js';
import { LeaseCheck, ReadBatch } from './early-reads.js';
import { GroupBatch } from './group-batch.js';
import { pinJournals } from './internal-keys.js';
import { LaggingKeys } from './lagging-keys.js';
import { Leader, type LeaderHost } from './leader.js';
import type { Question } from './prepare-phase.js';
import type { Ask, Round } from './rounds.js';
import { noteProgress } from './waiting.js';

/** A journal is read from its key anew after so long without a step, ms. */
const FORGET_MS = 5000;

/**
 * Leads the register of an unsharded cluster, which has all slots. Operations run in the order in which they came. Each proposal is a link of
 * one chain (`chain.ts`). A batch that writes nothing is answered once a majority has confirmed the lease.
 */
export class GroupLeader extends Leader {
  /** A batch runs: what it has written is not proposed yet. */
  isRunning = false;
  private readonly catchUp: CatchUp;
  private readonly lagging: LaggingKeys;
  private readonly journals = new Map<number, Journal>();
  /** The replicas that have promised since this node leads. */
  private readonly promised = new Set<number>();
  /** The round of its first link. Once that is chosen, no proposal of an earlier leader can be chosen any more. */
  private linkRound = Number.POSITIVE_INFINITY;
  private readonly leaseCheck: LeaseCheck;
  private hasNewReads = false;
  /** They have run, changed nothing, and wait for the lease to be confirmed. */
  private confirming: Task[] = [];
  /** How many of them had run when the present check began, and when the present round did. */
  private beforeCheck = 0;
  private beforeRound = 0;
  /** It has fetched something since the last batch. It does not wait for those that came meanwhile: under load there are always more. */
  private hasFetched = false;
  /** When this node last was the one that all members send their steps to. */
  private ledMs = Number.NEGATIVE_INFINITY;

  constructor(world: LeaderHost) {
    super(ONLY_GROUP, world);
    this.catchUp = new CatchUp(world);
    this.leaseCheck = new LeaseCheck(ONLY_GROUP, world, {
      takeId: () => world.takeId(this),
      ended: () => this.confirmed(),
      lost: (promised) => this.lose(promised),
      hopeless: () => this.lose(NO_BALLOT),
    });
    this.lagging = new LaggingKeys(world, () => {
      this.queue.unpark();
      world.plan(this);
    });
  }

  override get waiting(): number {
    return super.waiting + this.confirming.length;
  }

  override get idle(): boolean {
    return super.idle && this.journals.size === 0 && this.leaseCheck.id === undefined;
  }

  get isCaughtUp(): boolean {
    return this.lease !== 0 && this.catchUp.isDone(this.lease);
  }

  private get isLinked(): boolean {
    return this.ballot.round > this.linkRound;
  }

  override questionOf(id: number): Question {
    return id === this.leaseCheck.id ? this.leaseCheck : this.preparePhase;
  }

  /** The disk is asked at once, beside the round that is under way. */
  override take(task: Task): void {
    super.take(task);
    this.hasNewReads ||= isRead(task.operation);
    for (const entry of task.entries) if (entry.record === undefined) this.world.store.load(entry, NOBODY);
  }

  override advance(): void {
    const { world, lagging } = this;
    if (world.topology().firstLive[ONLY_GROUP] === world.topology().self) this.ledMs = world.elapsedMs();
    // Steps follow the lead when it moves. Two leaders would keep undoing each other's long steps.
    else this.giveBack((task) => isStep(task) && task.sinceMs < this.ledMs);
    if (lacksWriters(world.topology())) {
      this.doubts.returnSteps(world);
      this.giveBack(({ operation }) => isRead(operation) && !operation.request.step?.id.isRetry);
    }
    if (!this.busy && lagging.arePossible) this.queue.park(({ entries }) => entries.some(lagging.delays));
    if (this.hasNewReads) this.readEarly();
    super.advance();
  }

  private readEarly(): void {
    const { world, journals, lacks } = this;
    this.hasNewReads = false;
    const isSteady = this.isLinked && !this.inherited.any && world.leaseVersion() === this.membershipVersion;
    if (!isSteady || this.senders.isAsking || world.store.writeError !== null || world.isPaused(this)) return;
    const tasks = this.queue.first();
    const journalEntries = pinJournals(world.store, tasks);
    const batch = new ReadBatch(world, tasks, { journals, journalEntries, knows: this.knowsSettled, lacks });
    this.run(batch, tasks);
    for (const entry of journalEntries.values()) world.store.unpin(entry);
    this.confirm(batch.waiting);
  }

  private run(batch: GroupBatch, tasks: readonly Task[]): void {
    this.queue.leave(tasks.length);
    this.isRunning = true;
    batch.run();
    this.isRunning = false;
    this.queue.putFirst(batch.again);
  }

  /** One check is under way at a time, beside the rounds. It counts for the tasks that had run when it began. */
  private confirm(tasks: readonly Task[]): void {
    this.confirming = this.confirming.concat(tasks);
    if (this.confirming.length === 0 || this.leaseCheck.id !== undefined) return;
    const { round, proposer } = this.ballot;
    this.beforeCheck = this.confirming.length;
    this.leaseCheck.start({ round: round - 1, proposer }, [], [], false, this.first);
  }

  private confirmed(): void {
    const tasks = this.takeConfirming(this.beforeCheck);
    noteProgress(this.world, tasks[0]);
    for (const task of tasks) this.world.end(task, null);
    this.confirm([]);
  }

  /** They share the round's outcome. Otherwise one could run again after a later step of its connection was answered. */
  protected override roundEnds(round: Round): void {
    if (this.beforeRound > 0) round.tasks = this.takeConfirming(this.beforeRound).concat(round.tasks);
  }

  private takeConfirming(count: number): Task[] {
    this.beforeCheck = Math.max(0, this.beforeCheck - count);
    this.beforeRound = Math.max(0, this.beforeRound - count);
    return this.confirming.splice(0, count);
  }

  /** Returns waiting tasks to their senders, which route them anew. */
  private giveBack(isMeant: (task: Task) => boolean): void {
    for (const task of this.queue.takeOut(this.queue.everybody().filter(isMeant)))
      this.world.move(task, tooLate(task), OUT_OF_TURN);
  }

  /** A question does not wait for long copies, unless an inherited proposal needs them. It is put again without their keys. */
  private parkLongCopies(): void {
    const copies = this.inherited.any ? [] : this.preparePhase.longCopies;
    for (const [entry, peer] of copies) this.lagging.copyFrom(peer, entry);
    if (copies.length > 0) this.leave('preparing');
  }

  override tick(now: number): void {
    for (const [name, { usedMs }] of this.journals) if (now - usedMs > FORGET_MS) this.journals.delete(name);
    if (this.isLinked) this.catchUp.goOn(this.lease, this.promised);
    this.parkLongCopies();
    this.leaseCheck.tick(now);
    super.tick(now);
    // An idle leader gets no further tick.
    if (super.idle) this.keep([]);
  }

  /** It may come back with an empty disk. Then it promises again only when it has recovered its rows. */
  override peerDown(peer: number): void {
    this.promised.delete(peer);
    super.peerDown(peer);
    this.leaseCheck.peerDown(peer);
  }

  protected override asked(ask: Ask): void {
    for (const peer of ask.answers.keys()) this.promised.add(peer);
  }

  protected override leaseEnded(): void {
    this.leaseCheck.drop();
    this.queue.putFirst(this.takeConfirming(this.confirming.length));
    this.journals.clear();
    this.promised.clear();
    this.linkRound = Number.POSITIVE_INFINITY;
  }

  protected runNext(): void {
    const { world } = this;
    const first = this.queue.first();
    if (first.length === 0) return;
    // A round that lacks its leader's vote ends in doubt.
    if (world.store.writeError !== null) return this.handOn(NO_VOTES);
    const chain = new Chain(world.store);
    const journalEntries = pinJournals(world.store, first);
    const own = [...chain.entries, ...journalEntries.values()];
    this.keep(own);
    const tasks = this.atHand(first, own);
    if (tasks.length === 0 || this.mustWait(tasks)) return;
    this.hasFetched = false;
    if (!world.hlc.observe(highestHlc(chain.entries[1].record ?? null), world.now()))
      return this.handOn(`NOQUORUM ${TOO_FAR_AHEAD}`);
    const { journals, lacks, lagging } = this;
    const knows = lagging.arePossible
      ? (entry: RecordEntry) => this.knows(entry) && !lagging.delays(entry)
      : this.knows;
    // Until its first link a leader may adopt what another has proposed.
    if (!this.isLinked) journals.clear();
    const batch = new GroupBatch(world, tasks, { journals, journalEntries, knows, lacks });
    this.run(batch, tasks);
    if (batch.waiting.length > 0) this.conclude(batch, chain);
    else if (batch.again.length < tasks.length) world.plan(this);
  }

  private conclude(batch: GroupBatch, chain: Chain): void {
    batch.writeJournals();
    if (batch.isTooLarge) {
      this.journals.clear();
      // A batch ends with the operation that fills it. Those before it run again.
      this.world.end(batch.waiting.pop()!, TOO_LARGE);
      this.queue.putFirst(batch.waiting);
      return this.world.plan(this);
    }
    if (batch.written.size === 0 && this.isLinked) {
      this.confirm(batch.waiting);
      return this.world.plan(this);
    }
    chain.link(batch);
    this.beforeRound = this.confirming.length;
    this.linkRound = Math.min(this.linkRound, this.ballot.round);
    for (const task of batch.waiting) task.decided = true;
    this.propose([...batch.written.values()], batch.waiting);
  }

  /** The first of the tasks that can run now. With none, what they lack is being fetched. */
  private atHand(tasks: Task[], own: readonly RecordEntry[]): Task[] {
    const { knows } = this;
    const count = own.every(knows) ? tasks.findIndex(({ entries }) => !entries.every(knows)) : 0;
    if (count === -1) return tasks;
    if (count > 0 && this.hasFetched) return tasks.slice(0, count);
    this.hasFetched = true;
    const unknown = [...own, ...entriesOf(tasks)].filter((entry) => !knows(entry));
    if (this.catchUp.isDone(this.lease)) this.isLoading(unknown);
    else this.askFor(unknown);
    return [];
  }

  private readonly knowsSettled = (entry: RecordEntry): boolean => !entry.unsettled && this.knows(entry);

  private readonly knows = (entry: RecordEntry): boolean => {
    if (entry.record === undefined) return false;
    if (stateOf(entry).lease !== this.lease && this.catchUp.isDone(this.lease))
      stateOf(entry).lease = this.lease;
    return stateOf(entry).lease === this.lease;
  };
}

const NOBODY = { loaded: (): void => {} };

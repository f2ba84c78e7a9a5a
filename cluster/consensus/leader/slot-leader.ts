import type { RecordCacheEntry } from '../../../storage/records/index.js';
import { slotRegistersSeeAllWrites } from '../../ring/index.js';
import { LEADER_DISK_FAILING_ERROR } from '../refusals.js';
import { cacheEntriesOfTasks, isOrderedExactlyOnceTask, type Task } from '../task.js';
import type { Batch, LeaderBatchState } from './batch.js';
import type { BatchInternalKeys, LastProposalKey } from './chain.js';
import { Leader } from './leader.js';
import { UnorderedSlotTaskBatch } from './slot-batch.js';
import { OrderedSlotTaskBatch } from './slot-step-batch.js';

/**
 * A slot's leader catches up once scripts have needed this many keys that it had not read under its tenure.
 * In most slots, reading those few keys costs less than comparing all rows with the replicas. If more scripts
 * wait in the same pipeline, one missed key counts as `PIPELINED_MISS`, because they will miss keys too.
 */
const CATCH_UP_AFTER = 8;
const PIPELINED_MISS = 4;

/**
 * Leads the register of one slot of a sharded cluster. It reads each key from a majority once per tenure,
 * unless it has caught up on the slot. Reads, and writes that changed nothing, are answered after a majority
 * has confirmed the tenure. Steps that need ordering run in separate batches, which alternate with the other
 * batches.
 */
export class SlotLeader extends Leader {
  private isTurnOfSteps = false;
  /**
   * Steps that lack something other than a key, such as a scan of the keyspace. It is fetched only after the
   * round, so that it shows the writes of earlier steps.
   */
  private scanningSteps: Task[] = [];
  private misses = 0;
  /** Fresh tasks and questions for the others take turns, so that neither waits for ever. */
  private hasRunSinceAsk = false;

  override tick(now: number): void {
    super.tick(now);
    // Unpin the kept entries here, because an idle leader gets no further tick.
    if (this.idle) {
      this.keep([]);
      this.scanningSteps = [];
    }
  }

  protected missed(task: Task): void {
    this.misses += isOrderedExactlyOnceTask(task) ? PIPELINED_MISS : 1;
    if (this.misses >= CATCH_UP_AFTER) this.catchUp.goOn(this.tenure, this.promised);
  }

  protected override endTenure(): void {
    super.endTenure();
    this.misses = 0;
  }

  protected override firstQuestion(): readonly RecordCacheEntry[] {
    const tasks = this.queue.first();
    return tasks.length === 0 ? [] : [...cacheEntriesOfTasks(tasks), ...this.keepInternal(tasks).all];
  }

  protected runNext(): void {
    // Fetch the data that these steps lacked. Skip a step that has gone back to its sender, since it needs
    // nothing any more.
    for (const task of this.scanningSteps.splice(0))
      if (task.operation.obtain !== null) this.heldTasks.lacks(task);
    const first = this.freshTasks(this.queue.first());
    const steps = first.filter(isOrderedExactlyOnceTask);
    const others = first.filter((task) => !task.isHeld && !isOrderedExactlyOnceTask(task));
    if (steps.length > 0 && (this.isTurnOfSteps || others.length === 0))
      this.runSteps(steps, others.length > 0);
    else if (others.length > 0) this.runOthers(others);
  }

  /**
   * Returns the tasks at the front of the queue that cannot miss an acknowledged plain write. A majority may
   * have taken such a write without this node, and no ballot shows that. So a linearizable task runs only
   * after a majority has told its records. If no task can run, this asks for the records and returns none.
   */
  private freshTasks(tasks: readonly Task[]): readonly Task[] {
    if (slotRegistersSeeAllWrites(this.world.topology())) return tasks;
    // The leader must read the keys from a majority before it proposes. Letting voters reject a stale
    // proposal would be too late: this node has accepted it by then, and the next leader could not tell it
    // from a chosen one.
    const count = tasks.findIndex(
      ({ isFresh, operation }) => !isFresh && !operation.request.isAtomicMultiKey,
    );
    if (count === -1) return tasks;
    const mayRun = count > 0 && !this.hasRunSinceAsk;
    this.hasRunSinceAsk = mayRun;
    if (mayRun) {
      this.world.plan(this);
      return tasks.slice(0, count);
    }
    this.askFor([
      ...cacheEntriesOfTasks(tasks),
      ...this.keepInternal(tasks).all.filter((entry) => !this.knows(entry)),
    ]);
    return [];
  }

  /**
   * Takes the tasks out of the queue for a batch, and returns its internal keys. Returns undefined if they
   * cannot run yet. `stale` are reads for which a majority must be asked although their keys are known.
   */
  private admit(
    tasks: readonly Task[],
    needsVote: boolean,
    stale: readonly Task[],
  ): BatchInternalKeys | undefined {
    // With a failing disk this node cannot vote, and the round would end in doubt. Let another replica lead.
    if (needsVote && this.world.store.writeError !== null) return void this.handOn(LEADER_DISK_FAILING_ERROR);
    const internal = this.keepInternal(tasks);
    if (this.cannotFollow(internal.chain)) return undefined;
    const unknown = [...cacheEntriesOfTasks(tasks), ...internal.all].filter((entry) => !this.knows(entry));
    if (unknown.length > 0 || stale.length > 0)
      return void this.askFor([...new Set([...unknown, ...cacheEntriesOfTasks(stale)])]);
    if (this.mustWait(tasks)) return undefined;
    this.queue.takeOut(tasks);
    return internal;
  }

  private batchState(
    { replyLogEntries }: BatchInternalKeys,
    lacks: LeaderBatchState['lacks'],
  ): LeaderBatchState {
    const { register, knows, heldTasks } = this;
    return { register, replyLogs: new Map(), replyLogEntries, knows, isBlocked: heldTasks.isBlocked, lacks };
  }

  private runSteps(tasks: readonly Task[], othersWait: boolean): void {
    const { world } = this;
    const internal = this.admit(tasks, true, []);
    if (internal === undefined) return;
    this.isTurnOfSteps = false;
    const batch = new OrderedSlotTaskBatch(world, tasks, this.batchState(internal, this.stepLacks));
    batch.run();
    this.hasMoreWork = batch.isFull || this.queue.waiting.length > 0;
    this.queue.putFirst(batch.again);
    if (batch.isTooLarge) this.refuseOversized(batch);
    else if (batch.waiting.length > 0) this.proposeAll(batch, internal.chain);
    else if (othersWait || this.scanningSteps.length > 0 || batch.again.length < tasks.length)
      world.plan(this);
  }

  /** Fails the task that has made the batch too large. The others run again. */
  private refuseOversized(batch: Batch): void {
    this.heldTasks.suspended?.spoil();
    batch.refuseOversized();
    this.queue.putFirst(batch.waiting);
    this.world.plan(this);
  }

  private readonly stepLacks = (task: Task): void => {
    if (task.operation.suspension !== null || !task.entries.every(this.knows))
      return this.heldTasks.lacks(task);
    task.isHeld = true;
    this.scanningSteps.push(task);
  };

  private proposeAll(batch: Batch, chain: LastProposalKey): void {
    chain.link(batch);
    const keys = batch.written.values();
    this.knownKeys.proposes(keys.map(({ entry }) => entry!));
    this.propose(keys, batch.waiting);
  }

  private runOthers(tasks: readonly Task[]): void {
    const { world } = this;
    // A read is answered only after a majority has confirmed the tenure since the read arrived.
    const open = tasks.filter((task) => task.readsOnly && !task.confirmed);
    const isStale = open.length === tasks.length || open.some((task) => task.passedOver);
    const writes = tasks.some((task) => !task.readsOnly);
    const internal = this.admit(tasks, writes, isStale ? open : []);
    if (internal === undefined) return;
    this.isTurnOfSteps = true;
    const batch = new UnorderedSlotTaskBatch(world, tasks, this.batchState(internal, this.heldTasks.lacks));
    batch.run();
    this.queue.putFirst(batch.again);
    this.queue.putAside(batch.beaten);
    if (batch.isTooLarge) return this.refuseOversized(batch);
    if (batch.written.size > 0) return this.proposeAll(batch, internal.chain);
    // `UnorderedSlotTaskBatch.place` has let only confirmed tasks through, and none of their records needed a
    // rewrite.
    for (const task of batch.waiting) world.end(task, null);
    if (!batch.lacksRoom) this.advance();
  }
}

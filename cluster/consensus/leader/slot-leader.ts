import type { RecordEntry } from '../../../storage/records/index.js';
import { slotRegistersSeeAllWrites } from '../../ring/index.js';
import { NO_VOTES, TOO_LARGE } from '../refusals.js';
import { entriesOf, isInOrder, type Task } from '../task.js';
import type { Batch } from './batch.js';
import { Chain } from './chain.js';
import { pinReplyLogs, type ReplyLogEntries } from './internal-keys.js';
import { Leader } from './leader.js';
import { SlotBatch } from './slot-batch.js';
import { SlotStepBatch } from './slot-step-batch.js';

/**
 * A slot's leader catches up once scripts have needed this many keys that it had not read under its tenure.
 * In most slots, reading those few keys costs less than comparing all rows with the replicas. If more scripts
 * wait in the same pipeline, one missed key counts as `PIPELINED_MISS`, because they will miss keys too.
 */
const CATCH_UP_AFTER = 8;
const PIPELINED_MISS = 4;

/** The internal keys that a batch uses. `all` has the entries of both kinds. */
interface InternalKeys {
  readonly chain: Chain;
  readonly replyLogEntries: ReplyLogEntries;
  readonly all: readonly RecordEntry[];
}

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
    this.misses += isInOrder(task) ? PIPELINED_MISS : 1;
    if (this.misses >= CATCH_UP_AFTER) this.catchUp.goOn(this.tenure, this.promised);
  }

  protected override endTenure(): void {
    super.endTenure();
    this.misses = 0;
  }

  protected override firstQuestion(): readonly RecordEntry[] {
    const tasks = this.queue.first();
    return tasks.length === 0 ? [] : [...entriesOf(tasks), ...this.keepInternal(tasks).all];
  }

  protected runNext(): void {
    // A step that has gone back to its sender has nothing left to obtain.
    for (const task of this.scanningSteps.splice(0))
      if (task.operation.obtain !== null) this.heldTasks.lacks(task);
    const first = this.freshTasks(this.queue.first());
    const steps = first.filter(isInOrder);
    const others = first.filter((task) => !task.isHeld && !isInOrder(task));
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
    // The leader must ask first. A voter's objection to the proposal would come too late: this node has
    // accepted it by then, and a successor could not tell it from a chosen one.
    const count = tasks.findIndex(({ isFresh, operation }) => !isFresh && !operation.request.isJoint);
    if (count === -1) return tasks;
    const mayRun = count > 0 && !this.hasRunSinceAsk;
    this.hasRunSinceAsk = mayRun;
    if (mayRun) {
      this.world.plan(this);
      return tasks.slice(0, count);
    }
    this.askFor([...entriesOf(tasks), ...this.keepInternal(tasks).all.filter((entry) => !this.knows(entry))]);
    return [];
  }

  private runSteps(tasks: readonly Task[], othersWait: boolean): void {
    const { world, knows, stepLacks: lacks } = this;
    const { isBlocked } = this.heldTasks;
    if (world.store.writeError !== null) return this.handOn(NO_VOTES);
    const { chain, replyLogEntries, all } = this.keepInternal(tasks);
    if (this.cannotFollow(chain)) return;
    const unknown = [...all, ...entriesOf(tasks)].filter((entry) => !knows(entry));
    if (unknown.length > 0) return this.askFor(unknown);
    if (this.mustWait(tasks)) return;
    this.isTurnOfSteps = false;
    this.queue.takeOut(tasks);
    const batch = new SlotStepBatch(world, tasks, {
      register: this.register,
      replyLogs: new Map(),
      replyLogEntries,
      knows,
      isBlocked,
      lacks,
    });
    batch.run();
    this.hasMoreWork = batch.isFull || this.queue.waiting.length > 0;
    this.queue.putFirst(batch.again);
    if (batch.isTooLarge) this.refuseLast(batch);
    else if (batch.waiting.length > 0) this.proposeAll(batch, chain);
    else if (othersWait || this.scanningSteps.length > 0 || batch.again.length < tasks.length)
      world.plan(this);
  }

  /** Fails the last task, which has made the batch too large. The others run again. */
  private refuseLast({ waiting }: Batch): void {
    this.heldTasks.suspended?.spoil();
    this.world.end(waiting.pop()!, TOO_LARGE);
    this.queue.putFirst(waiting);
    this.world.plan(this);
  }

  private keepInternal(tasks: readonly Task[]): InternalKeys {
    const chain = new Chain(this.world.store, this.register);
    const replyLogEntries = pinReplyLogs(this.world.store, tasks, this.register);
    const all = [...chain.entries, ...replyLogEntries.values()];
    this.keep(all);
    return { chain, replyLogEntries, all };
  }

  private readonly stepLacks = (task: Task): void => {
    if (task.operation.suspension !== null || !task.entries.every(this.knows))
      return this.heldTasks.lacks(task);
    task.isHeld = true;
    this.scanningSteps.push(task);
  };

  private proposeAll(batch: Batch, chain: Chain): void {
    chain.link(batch);
    const keys = batch.written.values();
    this.knownKeys.proposes(keys.map(({ entry }) => entry!));
    this.propose(keys, batch.waiting);
  }

  private runOthers(tasks: readonly Task[]): void {
    const { world, knows } = this;
    const { isBlocked, lacks } = this.heldTasks;
    // With a failing disk this node cannot vote, and the round would end in doubt. Let another replica lead.
    if (world.store.writeError !== null && tasks.some((task) => !task.readsOnly))
      return this.handOn(NO_VOTES);
    const { chain, replyLogEntries, all } = this.keepInternal(tasks);
    if (this.cannotFollow(chain)) return;
    const unknown = new Set([...entriesOf(tasks), ...all].filter((one) => !knows(one)));
    // A read is answered only after a majority has confirmed the tenure since the read arrived.
    const open = tasks.filter((task) => task.readsOnly && !task.confirmed);
    const stale = open.length === tasks.length || open.some((task) => task.passedOver);
    if (stale) for (const entry of entriesOf(open)) unknown.add(entry);
    if (unknown.size > 0 || stale) return this.askFor([...unknown]);
    if (this.mustWait(tasks)) return;
    this.isTurnOfSteps = true;
    this.queue.takeOut(tasks);
    const batch = new SlotBatch(world, tasks, {
      register: this.register,
      replyLogs: new Map(),
      replyLogEntries,
      knows,
      isBlocked,
      lacks,
    });
    batch.run();
    this.queue.putFirst(batch.again);
    this.queue.putAside(batch.beaten);
    if (batch.isTooLarge) return this.refuseLast(batch);
    if (batch.written.size > 0) return this.proposeAll(batch, chain);
    // `SlotBatch.place` has let only confirmed tasks through, and none of their records needed a rewrite.
    for (const task of batch.waiting) world.end(task, null);
    if (!batch.lacksRoom) this.advance();
  }
}

import {
  isLarge,
  type KeyRecord,
  NEVER_WRITTEN,
  payloadBytes,
  type RecordEntry,
  TOMBSTONE,
} from '../../storage/records/index.js';
import type { Operation } from '../replication/index.js';
import { highestHlc, hlcIn, supersede, witnessed } from '../versions/index.js';
import type { LeaderWorld } from './leader-world.js';
import { bytesToSend, type ProposalKey } from './proposal.js';
import { TOLD_AT_ONCE } from './retry-queue.js';
import type { Task } from './task.js';

export interface BatchWorld extends LeaderWorld {
  /** Runs the operation; its writes go to the batch. */
  runs(batch: Batch, operation: Operation): void;
}

const TOO_FAR_AHEAD = "the key's newest version is further ahead of this node's clock than max-clock-drift";
/** What one proposal carries, about, in bytes: operations behind it go in the next round. */
const PROPOSAL_BYTES = 1 << 20;
/** A key of a proposal beside its name and its payloads, about: dots, context, lengths. */
const PROPOSAL_KEY_BYTES = 100;
/** A frame between nodes is a little longer: a value of the largest size still fits. */
const MAX_PROPOSAL_BYTES = 516 * (1 << 20);
/** Numbers in the context of a record that is written once more: half of what the format has room for, and too many by far. */
const MAX_CONTEXT = 1 << 16;

/**
 * Operations that run one after the other on the records a leader holds, each on what those before it have made. Nothing they write is seen
 * by anybody else before the round that proposes it is over.
 */
export class Batch {
  /** What the round has to propose. */
  readonly written = new Map<RecordEntry, ProposalKey>();
  /** Whose outcome is that of the round; with nothing written they can be told at once. */
  readonly waiting: Task[] = [];
  /** They changed nothing and are to run again on what a majority has confirmed, or have not had their turn. */
  readonly again: Task[] = [];
  /** Others have changed first what they wanted to change. They are told later. */
  readonly beaten: Task[] = [];
  private bytes = 0;
  private running: { task: Task; wrote: boolean } | undefined;

  constructor(
    private readonly world: BatchWorld,
    private readonly tasks: readonly Task[],
  ) {}

  /** It cannot be proposed: no message carries so much. */
  get isTooLarge(): boolean {
    return this.bytes > MAX_PROPOSAL_BYTES;
  }

  run(): void {
    const idle: Task[] = [];
    const { tasks } = this;
    let next = 0;
    while (next < tasks.length && this.bytes < PROPOSAL_BYTES) {
      const task = tasks[next++];
      const refusal = this.refusal(task);
      if (refusal !== null) this.world.end(task, refusal);
      else if (this.runOne(task)) {
        this.waiting.push(task);
        for (const entry of task.entries) if (!this.written.has(entry)) this.touch(entry);
      } else idle.push(task);
    }
    const later = new Set(idle.filter((task) => this.isBeaten(task)).slice(TOLD_AT_ONCE));
    this.beaten.push(...later);
    // What is only read may have to go with the round as well.
    const most = this.bytes + PROPOSAL_BYTES;
    for (const task of idle) {
      if (later.has(task)) continue;
      if (this.bytes < most) this.place(task);
      else this.again.push(task);
    }
    this.again.push(...tasks.slice(next));
  }

  /** The operation that runs has made a new record, of one version of its own above all others. */
  write(index: number, record: KeyRecord): void {
    const { task } = this.running!;
    const { db, key } = task.entries[index];
    const writer = this.world.names.of(db, key);
    const hlc = hlcIn(record.context, writer);
    this.propose(task.entries[index], { db, key, record, writer, hlc });
    task.operation.places[index].found = record;
    this.running!.wrote = true;
  }

  /** The operation that runs turns out to need one more key. False: other replicas would have to be asked for it first. */
  reach(db: number, slot: number, key: string): boolean {
    const { operation, entries } = this.running!.task;
    const entry = this.world.store.pin(db, slot, key);
    const isKnown = entry.lease === entries[0].lease && entry.record !== undefined;
    if (!isKnown || this.hindrance(operation, [entry]) !== null) {
      this.world.store.unpin(entry);
      return false;
    }
    entries.push(entry);
    operation.addKey(db, slot, key).found = this.view(entry);
    return true;
  }

  private runOne(task: Task): boolean {
    const { operation, entries } = task;
    for (let i = 0; i < entries.length; i++) {
      operation.places[i].entry = undefined;
      operation.places[i].found = this.view(entries[i]);
    }
    operation.wrote = false;
    task.decided = false;
    this.running = { task, wrote: false };
    this.world.runs(this, operation);
    const { wrote } = this.running;
    this.running = undefined;
    return wrote;
  }

  /** Somebody else has written what it wanted to write. Where nobody has, all are told together: there is no next round to lose. */
  private isBeaten({ operation, entries }: Task): boolean {
    return operation.isWrite && entries.some((entry) => this.written.has(entry));
  }

  private place(task: Task): void {
    const { confirmed, entries } = task;
    // What it has seen is proposed here, or is what the proposed takes the place of.
    if (entries.every((entry) => this.written.has(entry))) {
      task.decided = true;
      this.waiting.push(task);
    } else if (!confirmed || entries.some((entry) => !entry.heard && !this.written.has(entry))) {
      task.confirmed = false;
      task.readsOnly = true;
      task.passedOver = true;
      this.again.push(task);
    } else {
      // Whoever reads next must not miss what is told.
      const anew = new Set(entries.filter((entry) => entry.unstable && !this.written.has(entry)));
      if (
        this.written.size > 0 &&
        [...anew].reduce((sum, one) => sum + bytesInProposal(one), this.bytes) > MAX_PROPOSAL_BYTES
      ) {
        this.again.push(task);
        return;
      }
      for (const entry of anew) this.touch(entry);
      this.waiting.push(task);
    }
  }

  /**
   * What an operation has read goes with what it has written, as if written anew: a version of nothing in its context. So nobody changes
   * it later without having seen this proposal, and an orphan that rests on what is long gone is known for one.
   */
  private touch(entry: RecordEntry): void {
    const { names, hlc, now, store } = this.world;
    const { db, key } = entry;
    const writer = names.of(db, key);
    const record = entry.record ?? null;
    const reading = hlc.next(now(), highestHlc(record));
    const touched =
      record === null
        ? supersede(null, writer, reading, TOMBSTONE, NEVER_WRITTEN, 0, store.writers)
        : witnessed(record, writer, reading, store.writers);
    this.propose(entry, { db, key, record: touched, writer, hlc: reading });
  }

  private propose(entry: RecordEntry, proposed: ProposalKey): void {
    const isChange = isLarge(entry.record ?? null) && isLarge(proposed.record);
    const proposalKey = isChange ? { ...proposed, base: entry.record! } : proposed;
    this.written.set(entry, proposalKey);
    this.bytes += PROPOSAL_KEY_BYTES + proposalKey.key.length + bytesToSend(proposalKey);
  }

  private refusal({ operation, entries }: Task): string | null {
    const reason = this.hindrance(operation, entries);
    if (reason === null) return null;
    return `NOQUORUM ${reason}; ${operation.isWrite ? 'the write was not applied' : 'nothing was read'}`;
  }

  private hindrance({ deadline }: Operation, entries: readonly RecordEntry[]): string | null {
    const { world } = this;
    if (deadline <= world.elapsedMs()) return 'its turn did not come in time';
    const now = world.now();
    for (const { record } of entries) {
      if (record == null) continue;
      if (record.context.length >= MAX_CONTEXT) return 'the key has been written under too many names';
      if (!world.hlc.observe(highestHlc(record), now)) return TOO_FAR_AHEAD;
    }
    return null;
  }

  private view(entry: RecordEntry): KeyRecord | null {
    return this.written.get(entry)?.record ?? entry.record ?? null;
  }
}

function bytesInProposal({ key, record }: Pick<RecordEntry, 'key' | 'record'>): number {
  return PROPOSAL_KEY_BYTES + key.length + (record ? payloadBytes(record) : 0);
}

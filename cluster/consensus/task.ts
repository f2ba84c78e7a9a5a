import { type RecordEntry, type RecordStore, whenLogged } from '../../storage/records/index.js';
import type { Operation } from '../replication/index.js';
import { Effect, Failure, NOT_JOINT } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import { NOT_KEPT } from './journal.js';

/** An operation on its way through a register. */
export class Task {
  /** It is known not to write. */
  readsOnly: boolean;
  /** A majority has confirmed the lease since it came. */
  confirmed = false;
  /** A round went without it, since no majority had confirmed what it has read: it is asked for next, whoever else writes. */
  passedOver = false;
  /** All it was told is what its round decides. */
  decided = false;
  /** It waits in its place for something that its last run lacked. */
  isHeld?: boolean;
  /** How long its sender was last waited for: see `SenderCheck`. */
  patienceTicks?: number;
  /** The answer that its journal has for it. */
  replay?: string | undefined;
  /** Its journal refers to an answer in another key, which its next batch needs. */
  needsAnswer?: boolean;

  constructor(
    readonly operation: Operation,
    /** Of its places, in their order, pinned. */
    readonly entries: RecordEntry[],
    /** When it came, by `Clock.elapsed`. */
    readonly sinceMs: number,
  ) {
    this.readsOnly = !operation.isWrite;
  }
}

/** Operations of one round at most. */
const MAX_BATCH = 1024;

/** Keys of theirs that are enough. */
const MAX_KEYS = 10_000;

const LOST = 'NOQUORUM it is not known in time whether the round of the register was completed';
const REPLY_LOST = 'ERR the command was run, but its long reply was lost when the coordinator changed';
const NOT_ON_ALL = Failure.of(
  'NOQUORUM the coordinator changed before all needed replicas confirmed the write',
  Effect.ItInDoubt,
);
const UNWRITTEN = 'MISCONF Errors writing to disk: what was read is not in the log';

export function notApplied(reason: string, { isWrite }: Operation): Failure {
  return Failure.of(reason, isWrite ? Effect.NotApplied : Effect.Untouched);
}

/** Pins the keys that its last run has found itself lacking. */
export function pinAdded({ operation, entries }: Task, store: RecordStore): void {
  for (const { db, slot, key } of operation.places.slice(entries.length))
    entries.push(store.pin(db, slot, key));
}

/** Its sender can send it again, and learns from its journal what came of it. */
export function isStep({ operation }: Task): boolean {
  return operation.request.step !== undefined;
}

/** In a sharded cluster: a step that may have others before or behind it, or an earlier try. Lone first tries run like any other operation. */
export function isInOrder({ operation }: Task): boolean {
  const id = operation.request.step?.id;
  return id !== undefined && (id.isRetry || id.isLone !== true);
}

/** Whether it is a read that needs no journal: see `DisklessRead`. */
export function isLoneRead(operation: Operation): boolean {
  const id = operation.request.step?.id;
  return isRead(operation) && (id === undefined || (id.after === 0 && !id.isRetry));
}

export function isRead({ isWrite, request }: Operation): boolean {
  return !isWrite || request.repeatable === 'reads';
}

/** A joint request that can go on as a plain one: no earlier try of it may have been applied. */
export function hasOtherWay({ operation: { request } }: Task): boolean {
  return request.isJoint === true && request.step?.id.isRetry !== true;
}

/** For one whose turn has not come. */
export function tooLate({ operation }: Task): Failure {
  return notApplied(LOST, operation);
}

/** For one of a round that was proposed. */
export function inDoubt({ operation }: Task): Failure {
  return Failure.of(LOST, operation.isWrite ? Effect.InDoubt : Effect.NothingRead);
}

/** Those of the list whose turn it is: no more than one question should ask for. */
export function firstOf(tasks: readonly Task[]): Task[] {
  let keys = 0;
  let count = 0;
  while (count < tasks.length && count < MAX_BATCH && keys < MAX_KEYS) keys += tasks[count++].entries.length;
  return tasks.slice(0, count);
}

/** Each once. */
export function entriesOf(tasks: readonly Task[]): RecordEntry[] {
  const all = new Set<RecordEntry>();
  for (const { entries } of tasks) for (const entry of entries) all.add(entry);
  return [...all];
}

/** Those that need any of these entries that could not be read. If none does, proposals that come before them all do. */
export function hindered(tasks: readonly Task[], entries: readonly RecordEntry[]): readonly Task[] {
  const some = needing(tasks, new Set(entries.filter(({ record }) => record === undefined)));
  return some.length > 0 ? some : tasks;
}

export function needing(tasks: readonly Task[], entries: ReadonlySet<RecordEntry>): readonly Task[] {
  return tasks.filter((task) => task.entries.some((entry) => entries.has(entry)));
}

export function isLate({ operation }: Task, cutoff: number): boolean {
  return operation.deadline <= cutoff;
}

/** Moves the tasks that are meant out of the list. */
export function takeFrom(tasks: Task[], isMeant: (task: Task) => boolean): Task[] {
  const taken = tasks.filter(isMeant);
  let kept = 0;
  for (const task of tasks) if (!isMeant(task)) tasks[kept++] = task;
  tasks.length = kept;
  return taken;
}

export interface EndWorld {
  readonly store: RecordStore;
  /** The operation was chosen, and ends when as many replicas as it needs have these entries' records. */
  readonly confirm: (operation: Operation, entries: readonly RecordEntry[]) => void;
}

/** What was only read is told once it is in this node's own log; what a round has decided is in the logs of a majority. */
export function endTask({ store, confirm }: EndWorld, task: Task, failure: Failure | null): void {
  const { operation, entries, decided, replay } = task;
  const needsMore = failure === null && replay === undefined && operation.wrote && operation.needed > 0;
  if (needsMore) confirm(operation, entries);
  for (const entry of entries) store.unpin(entry);
  if (needsMore) return;
  // Only its sender may run it in another way: after this node's death it would send it again.
  if (failure !== null && operation.isWrite && hasOtherWay(task) && failure.isNotApplied)
    return operation.move(failure, NOT_JOINT);
  // The journal does not say how many replicas have what an earlier try wrote.
  if (failure === null && replay !== undefined && operation.isWrite && operation.needed > 0)
    return operation.end(NOT_ON_ALL);
  if (failure === null && replay !== undefined)
    return replay === NOT_KEPT ? operation.end(Failure.of(REPLY_LOST)) : operation.replay(replay);
  if (failure !== null || decided || operation.wrote) return operation.end(failure);
  // It was read under a lease, and forgotten since: a group commit has failed.
  if (entries.some((entry) => stateOf(entry).lease === 0)) return operation.end(Failure.of(UNWRITTEN));
  if (entries.every(({ dirtySeq }) => dirtySeq <= store.committedSeq)) return operation.end(null);
  whenLogged(store, entries, (error) =>
    operation.end(error === null ? null : Failure.of(`MISCONF Errors writing to disk: ${error.message}`)),
  );
}

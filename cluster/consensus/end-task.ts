import { type RecordEntry, type RecordStore, whenLogged } from '../../storage/records/index.js';
import type { Operation } from '../replication/index.js';
import { Effect, Failure, NOT_JOINT } from '../rpc/index.js';
import { stateOf } from '../versions/index.js';
import { NOT_KEPT } from './journal.js';
import { hasOtherWay, type Task } from './task.js';

const REPLY_LOST = 'ERR the command was run, but its long reply was lost when the coordinator changed';
const NOT_ON_ALL = Failure.of(
  'NOQUORUM the coordinator changed before all needed replicas confirmed the write',
  Effect.ItInDoubt,
);
const UNWRITTEN = 'MISCONF Errors writing to disk: what was read is not in the log';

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

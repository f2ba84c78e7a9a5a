// If the disk refuses a commit, a single node undoes the commit's changes to keys. It cannot undo a flush, a
// SWAPDB, or a change of a library or an index. A transaction that mixes one of these with writes of keys is
// *irreversible*: the node insists on its commit instead of undoing half of it
// (`storage/records/commit/commit-guard.ts`).

import { WRITE_LACKS_ROOM_FAILURE } from '../../../../cluster/consensus/index.js';
import type { WriteOverlay } from '../../../../cluster/replication/index.js';
import { FailureEffect, RequestFailure } from '../../../../cluster/rpc/index.js';
import type { KeyRecord } from '../../../../storage/values/index.js';
import type { AtomicRun } from '../atomic-run.js';

/** Whether the run writes straight to the store of a single node. */
export function runsOnSingleNode({ executor, operation, incoming }: AtomicRun): boolean {
  return executor.server.topology()?.alone === true && !operation!.mayWait && incoming === undefined;
}

/**
 * Call it before the run's writes take effect, with their overlay if they have one. Returns a failure if the
 * run is irreversible, and the disk is refusing writes already or has no room for it.
 */
export function checkDiskForIrreversibleCommit(
  run: AtomicRun,
  overlay?: WriteOverlay<KeyRecord>,
): RequestFailure | null {
  if (!isIrreversible(run, overlay) || !runsOnSingleNode(run)) return null;
  const { store } = run.executor.coordinator;
  if (store.writeError !== null)
    return RequestFailure.of(
      `MISCONF Errors writing to disk: ${store.writeError.message}`,
      FailureEffect.NotApplied,
    );
  if (!run.executor.server.fullDisks.fits(0, run.argumentBytes)) return WRITE_LACKS_ROOM_FAILURE;
  store.guard.insist();
  return null;
}

function isIrreversible({ input: { queued } }: AtomicRun, overlay?: WriteOverlay<KeyRecord>): boolean {
  const flushes = overlay?.marks !== undefined;
  if (!flushes && !queued.some(({ row }) => row.isWrite && !row.usesRecords)) return false;
  // The run is irreversible only if it also writes keys. A flush writes the internal flush key, which does
  // not count.
  return overlay ? overlay.size > Number(flushes) : queued.some(({ row }) => row.isWrite && row.hasKeys);
}

// Lets a read of all shards (`cluster/keyspace/moments`) see each transaction whole: it can pause the shards'
// writers, and list the queued parts that may write.

import { type KeyRecord, visibleVersion, type WriterIdInternTable } from '../../storage/values/index.js';
import { RequestFailure } from '../rpc/index.js';
import { claimsConflict, KeyClaimMode, makeWholeShardClaim, WALK_GUARD } from './claims.js';
import { decodeCrossShardTxnQueue, type SavedCrossShardTxnQueue } from './parts.js';
import type { CrossShardTransactionDriver } from './sender.js';

/** How long shards wait for a live node that holds their writers, beyond that node's own limit, in ms. */
const HOLD_PATIENCE_MS = 750;
const ALL_KEYS = makeWholeShardClaim(KeyClaimMode.Reads);

/**
 * Calls `work` at a time when no transaction is half done in these shards, and keeps their writers waiting
 * until `ended`, which is due within `mostMs`. If that takes too long, `work` is called again. `done` says
 * whether the last call counts.
 */
export function runWithShardWritesPaused(
  sender: CrossShardTransactionDriver,
  shards: readonly number[],
  mostMs: number,
  work: (ended: () => void) => void,
  done: (failure: RequestFailure | null) => void,
): void {
  const parts = shards.map((shard) => ({ shard, claims: [ALL_KEYS], body: '' }));
  sender.start({ parts, atTurn: work, patienceMs: mostMs + HOLD_PATIENCE_MS }, (outcome) =>
    done(outcome instanceof RequestFailure ? outcome : null),
  );
}

export function crossShardTxnQueueOfRecord(
  record: KeyRecord | null,
  writers: WriterIdInternTable,
): SavedCrossShardTxnQueue {
  return decodeCrossShardTxnQueue(visibleVersion(record, 0, writers)?.payload);
}

/** Returns the ids of the parts that may write. */
export function idsOfQueuedWriteTransactions({ parts }: SavedCrossShardTxnQueue): string[] {
  return parts
    .filter(({ claims }) => claims.some((claim) => claimsConflict(ALL_KEYS, claim)))
    .map(({ id }) => id);
}

/** Returns the ids of the parts that may have taken effect already, although no shard has run one. */
export function idsOfPartsWithWalkGuard({ parts }: SavedCrossShardTxnQueue): string[] {
  return parts.filter(({ claims }) => claims.includes(WALK_GUARD)).map(({ id }) => id);
}

// Transactions across shards. Each shard stores its part of a transaction, the first shard gives all
// transactions one order, and each shard runs its parts in that order.

export {
  type KeyClaim,
  KeyClaimMode,
  KeyClaimSet,
  makeKeyClaim,
  makeWholeShardClaim,
  WALK_GUARD,
} from './claims.js';
export {
  crossShardTxnQueueOfRecord,
  idsOfPartsWithWalkGuard,
  idsOfQueuedWriteTransactions,
  runWithShardWritesPaused,
} from './holding.js';
export { TransactionPartQueue } from './part-queue.js';
export type { SavedCrossShardTxnQueue, ShardAndTransactionNumber } from './parts.js';
export {
  decodeTransactionQueueProgress,
  type InternalKey,
  type TransactionQueueProgress,
  transactionAnswerKey,
  transactionPayloadKey,
  transactionPayloadNeedsOwnKey,
  transactionQueueKey,
  transactionSequenceKey,
} from './parts.js';
export {
  type EnqueueTransactionPartStep,
  type RunTransactionPartStepMessage,
  type SendTransactionStep,
  type TransactionStep,
  type TransactionStepCallback,
  TransactionStepStatus,
} from './protocol.js';
export {
  type CrossShardTransactionDriver,
  type OutgoingTransactionPart,
  runAllAndCollectResults,
  TransactionConditionNotMet,
} from './sender.js';
export { TransactionSequencer } from './sequence.js';
export { encodePreFlushAnswer } from './stages.js';
export { CrossShardTransactions } from './transactions.js';

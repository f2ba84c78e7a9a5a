// Linearizable operations: a Paxos register for each shard, or in Dynamo mode for each slot.

export {
  dropProposals,
  LOST,
  MEMORY_ROW,
  readRegisters,
  type SavedRegisters,
  WHOLE,
} from './acceptor/register-rows.js';
export type { BlockedOnKeys, DueClient } from './blocked/blocked-first.js';
export { type ChainWorld, readChain } from './chain-read.js';
export { CLOCK_QUERY, expiresBetween } from './leader/expiry-horizon.js';
export { isOfReplyLog } from './leader/internal-keys.js';
export { type LeaderRead, LeaderReads } from './leader-reads/leader-reads.js';
export { FOLLOWS_QUERY, ReadBarrier } from './leader-reads/read-barrier.js';
export { LEADER_READ_QUERY, type ReadJob, ReadJobs, WALK } from './leader-reads/read-jobs.js';
export { SlotRanges } from './leader-reads/slot-ranges.js';
export { LeasedReads } from './read-lease/leased-reads.js';
export { ReadLeases } from './read-lease/read-leases.js';
export { VoteRecovery } from './recovery/vote-recovery.js';
export { TOO_LARGE } from './refusals.js';
export { Registers } from './registers.js';
export { replyLogLifeMs } from './reply-log.js';
export { SerialNames } from './serial-names.js';
export { BorrowedReads } from './short-reads/borrowed-reads.js';
export { CachedReads, type ReadKind } from './short-reads/cached-reads.js';
export { type FoundRecord, ReadChecks } from './short-reads/read-checks.js';

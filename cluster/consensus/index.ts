// Linearizable operations: a Paxos register for each shard, or in Dynamo mode for each slot.

export {
  deleteSavedProposals,
  readAcceptorState,
  type SavedAcceptorState,
  VOTES_STATUS_INTACT,
  VOTES_STATUS_LOST,
  VOTES_STATUS_ROW,
} from './acceptor/register-rows.js';
export type { BlockedClientQueues, ServableBlockedClient } from './blocked/blocked-first.js';
export { type LastProposalKeyReadWorld, quorumReadShardLastProposalKey } from './chain-read.js';
export { expiresBetween, WALL_CLOCK_QUERY } from './leader/expiry-horizon.js';
export { isReplyLogEntry } from './leader/internal-keys.js';
export { type KeylessLeaderRead, KeylessLeaderReads } from './leader-reads/leader-reads.js';
export { CONFIRM_LEADER_QUERY, ReadBarrier } from './leader-reads/read-barrier.js';
export {
  KEYSPACE_READ_REQUEST_PREFIX,
  LEADER_READ_QUERY,
  type LeaderReadJob,
  LeaderReadJobs,
} from './leader-reads/read-jobs.js';
export { SlotRanges } from './leader-reads/slot-ranges.js';
export { LeasedReads } from './read-lease/leased-reads.js';
export { ReadLeases } from './read-lease/read-leases.js';
export { VoteRecovery } from './recovery/vote-recovery.js';
export { WRITE_LACKS_ROOM_FAILURE, WRITE_TOO_LARGE_FAILURE } from './refusals.js';
export { PaxosRegisters } from './registers.js';
export { replyLogLifeMs } from './reply-log.js';
export { PaxosVersionWriterNames } from './serial-names.js';
export {
  LeaderConfirmedReads,
  type RecordLoan,
  type RecordsAtOneMoment,
} from './short-reads/borrowed-reads.js';
export { CachedReads, type ReadCounterName } from './short-reads/cached-reads.js';
export { FollowerReadChecks, type RecordForLeaderToConfirm } from './short-reads/read-checks.js';

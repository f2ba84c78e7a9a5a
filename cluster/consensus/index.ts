// Linearizable operations: a Paxos register for each group of slots.

export {
  LOST,
  MEMORY_ROW,
  proposalRow,
  readRegisters,
  type SavedRegisters,
  WHOLE,
} from './acceptor/register-rows.js';
export { LeasedReads } from './read-lease/leased-reads.js';
export { ReadLease } from './read-lease/read-lease.js';
export { VoteRecovery } from './recovery/vote-recovery.js';
export { Registers } from './registers.js';
export { SerialNames } from './serial-names.js';

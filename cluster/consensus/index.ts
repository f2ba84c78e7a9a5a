// Linearizable operations: a Paxos register for each slot, and the ballots and rounds that the vote on the
// ring uses too.

export {
  LOST,
  MEMORY_ROW,
  proposalRow,
  readRegisters,
  type SavedRegisters,
  WHOLE,
} from './acceptor/register-rows.js';
export { type Ballot, compareBallots, NO_BALLOT, proposerName, readBallot, writeBallot } from './ballot.js';
export { Backoff, joinsAs, NO_VOTE, Resending, refusal, roundsOverMs } from './paxos.js';
export { VoteRecovery } from './recovery/vote-recovery.js';
export { Registers } from './registers.js';
export { SerialNames } from './serial-names.js';

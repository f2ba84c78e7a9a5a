// Linearizable operations, with one Paxos register for each group of slots. Ring changes use the same ballots
// and Paxos core.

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

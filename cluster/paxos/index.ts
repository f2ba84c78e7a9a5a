// The rules of Paxos that are the same for keys, the ring and the users.

export {
  type Ballot,
  compareBallots,
  isOf,
  NO_BALLOT,
  nextBallot,
  proposerName,
  readBallot,
  writeBallot,
} from './ballot.js';
export { READ_LEASE_MS } from './read-lease.js';
export { Backoff, Resending } from './retry.js';
export { type Phase, Round, type Vote } from './round.js';
export {
  higherBallot,
  higherProposal,
  isAbove,
  joinsAs,
  NO_VOTE,
  recoveryQuorum,
  refusal,
  roundsOverMs,
} from './votes.js';

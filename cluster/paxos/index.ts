// The rules of Paxos that are the same whatever is voted on.

export { higherBallot, higherProposal, isAbove, recoveryQuorum } from './votes.js';

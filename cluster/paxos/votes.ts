import { type Ballot, compareBallots } from '../consensus/index.js';
import { majority } from '../ring/index.js';

export function isAbove(one: Ballot, other: Ballot): boolean {
  return compareBallots(one, other) > 0;
}

export function higherBallot(one: Ballot, other: Ballot): Ballot {
  return isAbove(other, one) ? other : one;
}

/**
 * Returns the proposal with the higher ballot, which is the one that Paxos must adopt. On a tie it returns
 * `one`. null stands for no proposal.
 */
export function higherProposal<P extends { readonly ballot: Ballot } | null>(one: P, other: P): P {
  return other !== null && (one === null || isAbove(other.ballot, one.ballot)) ? other : one;
}

/**
 * How many other voters, with their votes intact, a node must ask after it has lost its own votes. A set of
 * this size overlaps every majority, so it knows every promise and value that a majority has stored.
 */
export function recoveryQuorum(voters: number): number {
  return voters - majority(voters) + 1;
}

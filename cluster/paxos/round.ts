import type { Ballot } from './ballot.js';
import { Resending } from './retry.js';
import { higherProposal } from './votes.js';

export type Phase = 'prepare' | 'accept';
/** An acceptor votes `none` if it cannot vote or its disk has failed. */
export type Vote = 'yes' | 'no' | 'none';
/** A phase without a quorum is `lost` if a voter has refused it, and has `failed` otherwise. */
type Outcome = 'won' | 'lost' | 'failed';

/**
 * A proposer's round under one ballot: a prepare phase, and an accept phase if the first is won. Replies and
 * the time go in, and outcomes come out. The caller sends the messages.
 */
export class Round<Voter, Proposal extends { readonly ballot: Ballot } = never> {
  phase: Phase = 'prepare';
  voters: readonly Voter[] = [];
  /** The highest proposal in the promises. It might be chosen already, so its value must be kept. */
  adopted: Proposal | null = null;
  private readonly replies = { yes: new Set<Voter>(), no: new Set<Voter>(), none: new Set<Voter>() };
  private outcome: Outcome | undefined;
  private resending: Resending | undefined;

  constructor(
    readonly ballot: Ballot,
    private readonly phaseEnds: 'once certain' | 'after all replies',
    private readonly isQuorum: (yes: readonly Voter[]) => boolean,
  ) {}

  get isChosen(): boolean {
    return this.phase === 'accept' && this.outcome === 'won';
  }

  get isContested(): boolean {
    return this.replies.no.size > 0;
  }

  begin(phase: Phase, voters: readonly Voter[], now: number): void {
    this.phase = phase;
    this.voters = voters;
    for (const voted of Object.values(this.replies)) voted.clear();
    this.outcome = undefined;
    this.resending = new Resending(now);
  }

  /** Counts a reply, unless it is late or from a non-voter. Returns the outcome if it ends the phase. */
  count(phase: Phase, voter: Voter, vote: Vote, accepted: Proposal | null = null): Outcome | undefined {
    if (phase !== this.phase || this.outcome !== undefined || !this.voters.includes(voter)) return undefined;
    this.replies[vote].add(voter);
    if (phase === 'prepare' && vote === 'yes') this.adopted = higherProposal(this.adopted, accepted);
    this.outcome = this.judge();
    return this.outcome;
  }

  hasVoted(voter: Voter, ...votes: Vote[]): boolean {
    return votes.some((vote) => this.replies[vote].has(voter));
  }

  /** Returns the voters to which the phase's message must be resent at this time. */
  due(now: number): Voter[] {
    return this.resending?.isDue(now) ? this.votersWithout('yes', 'no') : [];
  }

  private judge(): Outcome | undefined {
    const waitsForAll = this.phaseEnds === 'after all replies';
    if (waitsForAll && this.votersWithout('yes', 'no', 'none').length > 0) return undefined;
    if (this.isQuorum([...this.replies.yes])) return 'won';
    if (waitsForAll) return this.isContested ? 'lost' : 'failed';
    return this.isQuorum(this.votersWithout('no')) ? undefined : 'lost';
  }

  private votersWithout(...votes: Vote[]): Voter[] {
    return this.voters.filter((voter) => !this.hasVoted(voter, ...votes));
  }
}

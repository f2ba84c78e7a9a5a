import { describe, expect, it } from 'vitest';
import type { Ballot } from './ballot.js';
import { Round, type Vote } from './round.js';

type Tested = Round<string, { readonly ballot: Ballot }>;

const FIVE = [...'abcde'];
const proposal = (round: number) => ({ ballot: { round, proposer: 'other' } });

function preparing(phaseEnds: 'once certain' | 'after all replies' = 'once certain'): Tested {
  const round: Tested = new Round({ round: 9, proposer: 'own' }, phaseEnds, (yes) => yes.length >= 3);
  round.begin('prepare', FIVE, 0);
  return round;
}

/** Counts the same vote for each of the voters, and returns the outcomes, with a dash for none. */
function replies(round: Tested, vote: Vote, voters: string, phase = round.phase): string {
  return [...voters].map((voter) => round.count(phase, voter, vote) ?? '-').join(' ');
}

describe('a round', () => {
  it('has chosen its value only when a quorum has promised and a quorum has accepted', () => {
    const round = preparing();
    expect(replies(round, 'yes', 'abc')).toBe('- - won');
    expect(round.isChosen).toBe(false);
    round.begin('accept', FIVE, 0);
    expect(replies(round, 'yes', 'de')).toBe('- -');
    expect(round.isChosen).toBe(false);
    expect(replies(round, 'yes', 'a')).toBe('won');
    expect(round.isChosen).toBe(true);
  });

  it('counts each voter once, and no non-voter', () => {
    expect(replies(preparing(), 'yes', 'aaaxybc')).toBe('- - - - - - won');
  });

  it('does not count a late promise as an acceptance', () => {
    const round = preparing();
    replies(round, 'yes', 'abc');
    round.begin('accept', FIVE, 0);
    expect(replies(round, 'yes', 'cde', 'prepare')).toBe('- - -');
  });

  it('reports the outcome of a phase once, and keeps it', () => {
    const round = preparing();
    round.begin('accept', FIVE, 0);
    expect(replies(round, 'yes', 'abcd')).toBe('- - won -');
    expect(replies(round, 'no', 'abcde')).toBe('- - - - -');
    expect(round.isChosen).toBe(true);
  });

  it.each([
    [1, 2],
    [2, 1],
  ])('adopts the highest proposal in the promises (%i, then %i)', (first, second) => {
    const round = preparing();
    round.count('prepare', 'a', 'yes', proposal(first));
    round.count('prepare', 'b', 'yes', proposal(second));
    round.count('prepare', 'c', 'yes');
    expect(round.adopted).toEqual(proposal(2));
  });

  it('adopts nothing from other replies', () => {
    const round = preparing();
    round.count('prepare', 'e', 'none', proposal(1));
    replies(round, 'yes', 'abc');
    round.count('prepare', 'd', 'yes', proposal(2));
    round.begin('accept', FIVE, 0);
    round.count('accept', 'a', 'yes', proposal(3));
    expect(round.adopted).toBeNull();
  });

  it('resends to the voters that have not voted, on a new schedule in each phase', () => {
    const round = preparing();
    round.count('prepare', 'a', 'yes');
    round.count('prepare', 'b', 'no');
    round.count('prepare', 'c', 'none');
    expect([299, 300, 301].map((now) => round.due(now).join(''))).toEqual(['', 'cde', '']);
    round.begin('accept', FIVE, 400);
    expect([699, 700].map((now) => round.due(now).join(''))).toEqual(['', 'abcde']);
  });
});

describe('a phase that ends once its outcome is certain', () => {
  it('is lost when the voters that have not refused are no quorum', () => {
    const round = preparing();
    expect(round.isContested).toBe(false);
    expect(replies(round, 'no', 'ab')).toBe('- -');
    expect(round.isContested).toBe(true);
    expect(replies(round, 'no', 'c')).toBe('lost');
  });

  it('stays open for voters that could not vote', () => {
    const round = preparing();
    expect(replies(round, 'none', 'abcde')).toBe('- - - - -');
    expect(replies(round, 'yes', 'abc')).toBe('- - won');
  });
});

describe('a phase that ends after all replies', () => {
  it.each<[string, Vote[]]>([
    ['won', ['yes', 'yes', 'yes', 'no', 'none']],
    ['lost', ['no', 'no', 'no', 'yes', 'yes']],
    ['lost', ['yes', 'yes', 'no', 'none', 'none']],
    ['failed', ['yes', 'yes', 'none', 'none', 'none']],
  ])('ends as %s after %j', (outcome, votes) => {
    const round = preparing('after all replies');
    expect(votes.map((vote, i) => replies(round, vote, FIVE[i])).join(' ')).toBe(`- - - - ${outcome}`);
  });
});

import { describe, expect, it } from 'vitest';
import { MUTANTS } from './all.js';
import { commandMutants } from './command-mutants.js';
import { groupMutants } from './group-mutants.js';
import { hunt, SHORT_RUN_SECONDS } from './hunt.js';
import { logMutants } from './log-mutants.js';
import { userMutants } from './user-mutants.js';

const FOUND = { seed: expect.any(Number), without: '' };

describe('a deliberate mistake in the protocol is found (all of them: npm run simulate -- --mutants)', () => {
  it('there are enough of them', () => {
    expect(MUTANTS.size).toBeGreaterThanOrEqual(60);
  });

  it.each([...MUTANTS])('%s can be made, and undone', (_, { make }) => {
    make()();
  });

  it.each([
    'read of one',
    'fallback in strict mode',
    'newest wins',
    'hint dropped early',
    'expired too early',
    'fallback with a vote',
    'value in flight left alone',
    'promises forgotten at restart',
    'ring goes on by itself',
    'sealed in name only',
    'removal without context',
    'positions that meet',
    'base in the place of ours',
    'traces of a first try',
    'reached as it was',
    'group set back by a merge',
    'delivery without a trace',
    'handover without waiting',
    'log cut too early',
    'log not replayed',
    'dots used again',
    'put away early',
    'twice is yes',
    'reads of the leader alone',
    'looked at and not touched',
    ...[...commandMutants, ...groupMutants, ...userMutants].map(({ name }) => name),
    ...logMutants.filter(({ scenario }) => scenario !== undefined).map(({ name }) => name),
  ])('%s', (name) => {
    expect(hunt(name, 30, SHORT_RUN_SECONDS)).toMatchObject(FOUND);
  });

  it('new replicas not written to, which takes longer runs', () => {
    expect(hunt('new replicas not written to', 5)).toMatchObject(FOUND);
  });
});

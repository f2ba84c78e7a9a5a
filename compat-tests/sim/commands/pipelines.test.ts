import { describe, expect, it } from 'vitest';
import { firstAnswerLost, firstTryLate, playPipelines } from './pipeline-scenes.js';
import { STEP_KINDS, type StepName } from './pipeline-steps.js';

const EVERY_KIND = [
  ...(Object.keys(STEP_KINDS) as StepName[]),
  'push',
  'push',
  'push',
  'set',
  'set',
] as const;

describe('the commands of one connection take effect in their order', () => {
  it.each([
    ['nothing goes wrong', []],
    ['coordinators stall', ['coordinator stalls in a pipeline', 'starved process']],
    ['connections between nodes break', ['connection breaks in a pipeline']],
    ['slots are handed over', ['handover', 'handover whose node stands still']],
    ['nodes stop and die', ['clean stop', 'crash']],
  ])('while %s', (_, faults) => {
    const { violations, ordered } = playPipelines(1, faults, EVERY_KIND);
    expect(violations).toEqual([]);
    expect(ordered).toBeGreaterThan(20);
  });

  it('a write is not sent again once a later one is answered', () => {
    expect(firstAnswerLost(1)).toEqual([]);
  });

  it('a coordinator drops a write that waits when the connection with its sender ends', () => {
    expect(firstTryLate(1)).toEqual([]);
  });
});

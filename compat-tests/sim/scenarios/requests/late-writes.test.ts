import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';

it('what a paused node was sent does not undo what was written in its place, as it would if it did not ask who waits', () => {
  const { seed, violation, without } = hunt('writes for nobody', 1);
  expect([seed, violation, without]).toEqual([1, expect.stringContaining('a newer value'), '']);
});

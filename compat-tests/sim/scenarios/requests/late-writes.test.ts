import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';

it('a write held by a paused node does not undo later writes, and would without the sender check', () => {
  const { seed, violation, without } = hunt('writes for nobody', 1);
  expect([seed, violation, without]).toEqual([1, expect.stringContaining('a newer value'), '']);
});

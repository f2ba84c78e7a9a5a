import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';

it('a forwarding replica answers early only after logging the write, and a mutant that does not is found', () => {
  const { violation, without } = hunt('answer before the log', 10);
  expect([violation, without]).toEqual([expect.stringContaining('is lost'), '']);
});

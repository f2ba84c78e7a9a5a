import { expect, it } from 'vitest';
import { hunt } from '../../mutants/hunt.js';

it('an answer that came with the records is not told before they are safe, as it would be by a node that does not wait for its log', () => {
  const { violation, without } = hunt('answer before the log', 10);
  expect([violation, without]).toEqual([expect.stringContaining('is lost'), '']);
});

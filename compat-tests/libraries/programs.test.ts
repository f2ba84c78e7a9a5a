import { expect, it } from 'vitest';
import { installed, NODE_PROGRAMS } from '../programs/list.js';
import { trial } from '../programs/trial.js';

/**
 * `npm run programs` has all of them, three nodes and a restart: more than a machine can do that runs other
 * tests as well.
 */
const QUICK = ['bullmq', 'connect-redis', 'rate-limiter-flexible', 'redlock'];

it('programs with well-known libraries see no error', { timeout: 300_000 }, async (context) => {
  const programs = installed(NODE_PROGRAMS.filter(({ name }) => QUICK.includes(name)));
  context.skip(programs.length === 0, 'npm could not install the libraries');
  const failed = (await trial(programs, 1)).filter(({ passed }) => !passed);
  expect(failed.map(({ name, output }) => `${name}: ${output}`)).toEqual([]);
});

/**
 * `npm run programs`: programs made with well-known libraries and their default settings work against one
 * node and three, and one of the three is restarted meanwhile. None of them may see an error.
 * `-- redlock keyv` tries those alone.
 */
import { installed, PROGRAMS, TAGGED_BULLMQ } from './list.js';
import { type Outcome, trial } from './trial.js';

const asked = process.argv.slice(2);
const programs = installed(PROGRAMS.filter(({ name }) => asked.length === 0 || asked.includes(name)));
tell('one node', await trial(programs, 1));
tell('three nodes', await trial(programs, 3));
if (programs.some(({ name }) => name === TAGGED_BULLMQ.name))
  tell('three Dynamo nodes, with a hash tag', await trial([TAGGED_BULLMQ], 3, 'dynamo'));

function tell(where: string, outcomes: readonly Outcome[]): void {
  for (const { name, passed, output } of outcomes) {
    console.log(
      passed
        ? `${name}, ${where}: ${/\d+ rounds.*/.exec(output)}`
        : `\n${name}, ${where} FAILED:\n${output}\n`,
    );
    if (!passed) process.exitCode = 1;
  }
}

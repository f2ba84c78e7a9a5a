import { parseArgs } from 'node:util';
import type { Operation } from '../../compat-tests/workload/housekeeping/operation.js';
import { available, OPERATIONS } from '../../compat-tests/workload/housekeeping/operations.js';
import { type Outcome, summaryOf, trial } from '../../compat-tests/workload/housekeeping/trial.js';
import { head, Report, row, say, whole } from '../report.js';
import { systemNamed } from '../systems.js';

/** An operation should take at most so many times Redis's time on three nodes. The last lines name others. */
const MOST_TIMES_REDIS = 10;
/** Further kinds of errors in one trial are only counted. */
const MOST_SHOWN = 5;

const HELP = `npm run bench -- housekeeping [--jobs 50000] [--only bullmq,bull-clean] [--systems redis,1-everysec,1,3] [--kill] [--patience 600]
Runs the housekeeping of job queues beside live workers, a producer and an unrelated client, on new servers each time.
On three nodes, BullMQ and Bull have a worker at each node. The other clients use a follower.

--only      libraries or operations
--kill      runs each operation once more on three nodes, and kills the leader after half of the first run's time
--patience  seconds after which a trial fails

Nodes and libraries have their default settings. Any error, lost lock or lost job makes the exit code 1.

${OPERATIONS.map(({ name }) => name).join('\n')}`;

const { values: options } = parseArgs({
  options: {
    jobs: { type: 'string', default: '50000' },
    only: { type: 'string' },
    systems: { type: 'string', default: 'redis,1-everysec,1,3' },
    kill: { type: 'boolean', default: false },
    patience: { type: 'string', default: '600' },
    help: { type: 'boolean', default: false },
  },
});
const KILLED = '3 nodes, leader killed';
const TITLES: Record<string, string> = {
  redis: 'Redis',
  '1-everysec': 'one node, everysec',
  1: 'one node',
  3: '3 nodes',
};
const jobs = Number(options.jobs);
const patienceMs = Number(options.patience) * 1000;
const systems = options.systems.split(',');
if (!Number.isInteger(jobs) || jobs < 1) throw new Error('--jobs must be a positive whole number');
if (!(patienceMs > 0)) throw new Error('--patience must be a positive number');
if (!systems.every((system) => system in TITLES))
  throw new Error('--systems takes redis, 1-everysec, 1 and 3');
if (options.kill && !systems.includes('3')) throw new Error('--kill needs 3 among --systems');

if (options.help) say(HELP);
else await compare(available(options.only?.split(',').flatMap(named) ?? OPERATIONS));

function named(word: string): Operation[] {
  const found = OPERATIONS.filter(({ name, library }) => word === name || word === library);
  if (found.length === 0) throw new Error(`there is no library or operation ${word}; --help lists them`);
  return found;
}

async function compare(operations: readonly Operation[]): Promise<void> {
  const titles = [...systems.map((system) => TITLES[system]), ...(options.kill ? [KILLED] : [])];
  const report = new Report();
  report.say(`${whole(jobs)} jobs. The operation's time (an unrelated client's longest wait), ms:\n`);
  report.say(head(['operation', ...titles, '3 nodes / Redis', 'errors']));
  const notes: string[] = [];
  for (const operation of operations) {
    const outcomes = await onAll(operation);
    const ratio = (outcomes.get(TITLES[3])?.tookMs ?? NaN) / (outcomes.get(TITLES['redis'])?.tookMs ?? NaN);
    const errors = [...outcomes.values()].reduce((sum, { problems }) => sum + problems.length, 0);
    const cells = titles.map((title) => cellOf(outcomes.get(title)));
    report.say(row([operation.name, ...cells, Number.isNaN(ratio) ? '-' : ratio.toFixed(1), whole(errors)]));
    for (const [title, { problems }] of outcomes)
      for (const problem of summaryOf(problems).slice(0, MOST_SHOWN))
        notes.push(`${operation.name}, ${title}: ${problem}`);
    if (outcomes.get(KILLED)?.wasInterrupted === false)
      notes.push(`${operation.name}: the leader was not killed before the operation ended`);
    if (ratio > MOST_TIMES_REDIS)
      notes.push(`${operation.name}: over ${MOST_TIMES_REDIS} times Redis's time`);
    if (errors > 0) process.exitCode = 1;
  }
  if (notes.length > 0) say(`\n${notes.join('\n')}`);
}

async function onAll(operation: Operation): Promise<Map<string, Outcome>> {
  const outcomes = new Map<string, Outcome>();
  for (const system of systems) outcomes.set(TITLES[system], await measure(operation, system));
  const calmMs = outcomes.get(TITLES[3])?.tookMs;
  if (options.kill && calmMs !== undefined) outcomes.set(KILLED, await measure(operation, '3', calmMs / 2));
  return outcomes;
}

async function measure(operation: Operation, system: string, killAfterMs?: number): Promise<Outcome> {
  const servers = await systemNamed(system);
  return trial(operation, servers, { jobs, patienceMs, killAfterMs }).finally(() => servers.stop());
}

function cellOf(outcome: Outcome | undefined): string {
  if (outcome === undefined) return '-';
  const { tookMs, longestWaitMs } = outcome;
  return `${tookMs === undefined ? 'failed' : whole(tookMs)} (${whole(longestWaitMs)})`;
}

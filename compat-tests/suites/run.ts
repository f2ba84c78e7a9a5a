// `npm test` (`quick`), `npm run test:all` (`rest`) and `npm run test:long` (`long`). `npm test -- --ci` adds
// the other tests of CI's turn to the quick ones, so that the simulator gets the idle time of both. Further
// arguments go to Vitest.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { buildOlder } from '../harness/files/older-build.js';
import { installPackages } from '../programs/list.js';
import { installFromConda } from './conda.js';
import { adoptDurations } from './durations.js';
import { changedFiles, readHistory } from './history.js';
import { longOf, QUICK, QUICK_WHEN_IDLE, SIMULATOR, WITH_SERVERS } from './projects.js';
import { installRedis } from './redis.js';
import { waitingIn } from './schedule.js';
import { currentTurn, TURNS } from './turns.js';

const [command, ...args] = process.argv.slice(2);
const suite = args.includes('--ci') ? 'ci' : command;
const filters = args.filter((arg) => arg !== '--ci');
process.env['IS_BUILT'] = 'yes';

/** The projects, and their long twins if the suite has any. schedule.ts chooses the files. */
function inSuite(projects: readonly string[]): readonly string[] {
  return suite === 'rest' ? projects : [...projects, ...projects.map(longOf)];
}

function vitest(projects: readonly string[]): string[] {
  const flags = ['--reporter=default', '--reporter=./compat-tests/suites/durations.ts'];
  if (process.env['CI'] === 'true' && suite !== 'quick' && filters.length === 0)
    flags.push('--reporter=./compat-tests/suites/skips.ts');
  const chosen = projects.map((name) => `--project=${name}`);
  return ['node_modules/vitest/vitest.mjs', 'run', ...chosen, ...flags, ...filters];
}

/** The history chooses the turn, so that a failure can be repeated. */
function chooseTurn(): void {
  const { draw, base } = readHistory();
  const turn = currentTurn() ?? draw % TURNS;
  process.env['CI_TURN'] = String(turn);
  process.env['CI_BASE'] ??= base;
  process.stdout.write(`This run has CI_TURN=${turn} CI_BASE=${process.env['CI_BASE']}\n`);
  const changed = changedFiles();
  for (const { project, path } of waitingIn(turn, changed))
    if (changed.includes(path)) process.stdout.write(`Changed, but left for its turn: ${project} ${path}\n`);
}

/** The check uses one core, so in CI the tests begin beside it. */
async function checkPasses(): Promise<boolean> {
  const [code] = await once(spawn('npm', ['run', '--silent', 'check'], { stdio: 'inherit' }), 'close');
  return code === 0;
}

async function passes(projects: readonly string[]): Promise<boolean> {
  const [code] = await once(spawn(process.execPath, vitest(projects), { stdio: 'inherit' }), 'close');
  return code === 0;
}

/** Prints its output once `others` are done, so that the two do not mix. */
async function simulatorPasses(projects: readonly string[], others: Promise<unknown>): Promise<boolean> {
  const env = { ...process.env, SIMULATE_WHEN_IDLE: 'yes' };
  const child = spawn(process.execPath, vitest(projects), { env });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => output.push(bytes));
  const [[code]] = await Promise.all([once(child, 'close'), others]);
  process.stdout.write(Buffer.concat(output));
  return code === 0;
}

/**
 * Real servers wait much of the time, and the simulator never waits and has no deadlines. So it runs beside
 * them in Linux's idle scheduling class, where it gives up its core the moment that another process wants it.
 * Without that class it runs on its own.
 */
async function restPasses(): Promise<boolean> {
  if (suite === 'ci') chooseTurn();
  else delete process.env['CI_TURN'];
  if (suite === 'long') process.env['ALL_TURNS'] = 'yes';
  // Two test files that install these at once would delete each other's files.
  installPackages();
  buildOlder();
  installFromConda();
  const whenIdle = [...(suite === 'ci' ? QUICK_WHEN_IDLE : []), ...inSuite([SIMULATOR])];
  const quick = suite === 'ci' ? QUICK.filter((name) => !whenIdle.includes(name)) : [];
  const projects = [...quick, ...inSuite(WITH_SERVERS)];
  const hasIdleClass = spawnSync('chrt', ['--idle', '0', 'true']).status === 0;
  if (!hasIdleClass || filters.length > 0) return passes([...whenIdle, ...projects]);
  const servers = passes(projects);
  return (await simulatorPasses(whenIdle, servers)) && (await servers);
}

if (suite === 'durations') adoptDurations();
else if (suite === 'fill-cache') {
  buildOlder();
  installFromConda();
} else {
  installRedis();
  const isChecked = command !== 'quick' || checkPasses();
  const isTested = suite === 'quick' ? (await isChecked) && passes(QUICK) : restPasses();
  process.exitCode = (await isTested) && (await isChecked) ? 0 : 1;
}

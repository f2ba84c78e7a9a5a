// `npm test` (`quick`), `npm run test:all` (`rest`) and `npm run test:long` (`long`). `.ci/run` joins the
// first two (`ci`), so that the simulator gets the idle time of both, and adds a share of the long tests.
// Further arguments go to Vitest.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { installPackages } from '../programs/list.js';
import { installFromConda } from './conda.js';
import { buildOlder } from './older-build.js';
import { longOf, QUICK, SHARES, SIMULATOR, WITH_SERVERS } from './projects.js';
import { installRedis } from './redis.js';

const [suite, ...filters] = process.argv.slice(2);
process.env['IS_BUILT'] = 'yes';

/** The projects, their long twins or both, as the suite asks. */
function inSuite(projects: readonly string[]): readonly string[] {
  if (suite === 'long') return projects.map(longOf);
  return suite === 'ci' ? [...projects, ...projects.map(longOf)] : projects;
}

function vitest(projects: readonly string[], reporter = 'default'): string[] {
  const flags = [`--reporter=${reporter}`];
  if (process.env['CI'] === 'true' && suite !== 'quick' && filters.length === 0)
    flags.push('--reporter=./compat-tests/suites/skips.ts');
  const chosen = projects.map((name) => `--project=${name}`);
  return ['node_modules/vitest/vitest.mjs', 'run', ...chosen, ...flags, ...filters];
}

/** The commit's content chooses the share, so that a failure can be repeated. */
function chooseShare(): void {
  const { stdout } = spawnSync('git', ['rev-parse', 'HEAD^{tree}'], { encoding: 'utf8' });
  process.env['LONG_SHARE'] ??= String((Number.parseInt(stdout?.slice(0, 8), 16) || 0) % SHARES);
  process.stdout.write(`The long tests of LONG_SHARE=${process.env['LONG_SHARE']} run too.\n`);
}

async function passes(projects: readonly string[]): Promise<boolean> {
  const [code] = await once(spawn(process.execPath, vitest(projects), { stdio: 'inherit' }), 'close');
  return code === 0;
}

/**
 * On the servers' Node.js, whose code it runs. Prints its output once `others` are done, so that the two do
 * not mix.
 */
async function simulatorPasses(others: Promise<unknown>): Promise<boolean> {
  const env = { ...process.env, SIMULATE_WHEN_IDLE: 'yes' };
  const node = process.env['SERVER_NODE'] ?? process.execPath;
  const child = spawn(node, vitest(inSuite([SIMULATOR]), 'dot'), { env });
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
  // Two test files that install these at once would delete each other's files.
  installPackages();
  buildOlder();
  await installFromConda();
  if (suite === 'ci') chooseShare();
  else delete process.env['LONG_SHARE'];
  const projects = [...(suite === 'ci' ? QUICK : []), ...inSuite(WITH_SERVERS)];
  const hasIdleClass = spawnSync('chrt', ['--idle', '0', 'true']).status === 0;
  if (!hasIdleClass || filters.length > 0) return passes([...inSuite([SIMULATOR]), ...projects]);
  const servers = passes(projects);
  return (await simulatorPasses(servers)) && (await servers);
}

installRedis();
process.exitCode = (await (suite === 'quick' ? passes(QUICK) : restPasses())) ? 0 : 1;

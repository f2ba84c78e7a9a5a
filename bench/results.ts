import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { WRITERS } from '../compat-tests/programs/failover/writers.js';
import { installed } from '../compat-tests/programs/list.js';
import { etcdName, NO_ETCD } from './cas/etcd.js';
import { missing } from './faults/namespaces.js';
import { commandsOf, emptied, origin, RESULTS, say } from './report.js';

const command = new Command('npm run bench -- results')
  .description(`Runs the commands that ${RESULTS} names, and replaces all its figures. It takes hours.`)
  .parse();

for (const variable of ['NEWEST_REDIS', 'KVROCKS'])
  if (process.env[variable] === undefined) command.error(`Set ${variable}, as bench/README.md describes.`);
if (etcdName() === undefined) command.error(NO_ETCD);
const lack = await missing();
if (lack !== null) command.error(lack);
if (installed(WRITERS).length < WRITERS.length) command.error('The failovers need all of their programs.');

// A benchmark that fails must not leave older figures under the new commit.
const page = emptied(readFileSync(RESULTS, 'utf8'), origin());
writeFileSync(RESULTS, page);
for (const argv of commandsOf(page)) {
  say(`\n## ${argv.join(' ')}\n`);
  const { status } = spawnSync(process.execPath, ['dist/bench/launch.js', ...argv], { stdio: 'inherit' });
  if (status === 0) continue;
  say(`FAILED: ${argv.join(' ')}`);
  process.exitCode = 1;
}

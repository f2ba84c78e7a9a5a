import { execFileSync } from 'node:child_process';
import { Command } from 'commander';
import { warmUp } from './fill.js';
import { LOADS, type Load } from './loads.js';
import { inTurn, medianFigures, pairedRatio } from './measure.js';
import { table, whole } from './report.js';
import { ringkv, type System } from './systems.js';

const command = new Command('npm run bench -- builds')
  .description(
    'The loads of `npm run bench -- main` on this build and on others, in turn: how many times as fast this one is.',
  )
  .argument('<folders...>', 'checkouts in which `npm ci` has run')
  .option('--nodes <list>', 'sizes of clusters', '1,3')
  .option('--rounds <n>', 'of each load', Number, 7)
  .option('--scale <n>', 'share of the requests of `npm run bench -- main` in a round', Number, 0.25)
  .option('--only <pattern>', 'loads whose titles match', '')
  .parse();
const options = command.opts<{ nodes: string; rounds: number; scale: number; only: string }>();

const loads = LOADS.filter(({ title }) => new RegExp(options.only, 'i').test(title));
const commits = command.args.map((folder) =>
  execFileSync('git', ['-C', folder, 'rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim(),
);
const heads = ['requests/s'];
const rows = loads.map(({ title }) => [title]);

for (const count of options.nodes.split(',').map(Number)) {
  const systems: System[] = [];
  try {
    for (const build of ['.', ...command.args]) systems.push(await ringkv(count, {}, build));
    for (const system of systems) await warmUp(system);
    heads.push(systems[0].name, ...commits.map((commit) => `times \`${commit}\``));
    for (const [i, load] of loads.entries()) rows[i].push(...(await compare(systems, load)));
  } finally {
    for (const system of systems) await system.stop();
  }
}
console.log(`\n${table(heads, rows)}`);

async function compare(systems: readonly System[], load: Load): Promise<string[]> {
  const requests = Math.round(load.requests * options.scale);
  const [own, ...others] = await inTurn(systems, options.rounds, (system) => load.run(system, requests));
  const times = others.map((runs) => pairedRatio(own, runs, 'throughput').toFixed(2));
  const cells = [whole(medianFigures(own).throughput), ...times];
  console.log(`${load.title}, ${systems[0].name}: ${cells.join('  ')}`);
  return cells;
}

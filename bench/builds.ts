import { basename } from 'node:path';
import { Command } from 'commander';
import { fill } from './fill.js';
import { LOADS } from './loads.js';
import { inTurn, KEYS, medianFigures, pairedRatio } from './measure.js';
import { table, whole } from './speed-table.js';
import { ringkv, type System } from './systems.js';

const command = new Command('bench:builds')
  .description(
    'The loads of `npm run bench` on this build and on others, in turn: how many times as fast this one is.',
  )
  .argument('<folders...>', 'checkouts in which `npm ci` has run')
  .option('--nodes <list>', 'sizes of clusters', '1,3')
  .option('--rounds <n>', 'of each load', Number, 7)
  .option('--scale <n>', 'share of the requests of `npm run bench` in a round', Number, 0.25)
  .option('--only <pattern>', 'loads whose titles match', '')
  .parse();
const options = command.opts<{ nodes: string; rounds: number; scale: number; only: string }>();

for (const count of options.nodes.split(',').map(Number)) {
  const systems: System[] = [];
  try {
    for (const build of ['.', ...command.args]) systems.push(await ringkv(count, {}, build));
    for (const { ports } of systems) await fill(ports[0], KEYS);
    const heads = [
      systems[0].name,
      'requests/s',
      ...command.args.map((folder) => `times ${basename(folder)}`),
    ];
    console.log(`${table(heads, await compare(systems))}\n`);
  } finally {
    for (const system of systems) await system.stop();
  }
}

async function compare(systems: readonly System[]): Promise<string[][]> {
  const rows: string[][] = [];
  for (const load of LOADS.filter(({ title }) => new RegExp(options.only, 'i').test(title))) {
    const requests = Math.round(load.requests * options.scale);
    const [own, ...others] = await inTurn(systems, options.rounds, (system) => load.run(system, requests));
    const times = others.map((runs) => pairedRatio(own, runs, 'throughput').toFixed(2));
    rows.push([load.title, whole(medianFigures(own).throughput), ...times]);
  }
  return rows;
}

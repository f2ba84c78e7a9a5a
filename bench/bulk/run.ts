// `npm run bench -- bulk`: the work that grows with the data, on this build and on others.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { inTurn, median } from '../measure.js';
import { Report, whole } from '../report.js';
import { BulkCluster } from './cluster.js';
import { HalfLoad } from './half-load.js';
import { expiry, joins, type Results, refill } from './trials.js';

const command = new Command('npm run bench -- bulk')
  .description(
    'Trials: "refill" and "joins", each "200 B" or "10 KB" and "idle" or "half load"; and "expiry".',
  )
  .argument('[folders...]', 'built checkouts to compare with')
  .option('--megabytes <n>', 'of values, for a refill and for joins', Number, 200)
  .option('--expiring <n>', 'keys that expire', Number, 100_000)
  .option('--rounds <n>', 'of each trial', Number, 1)
  .option('--only <pattern>', 'trials whose titles match, such as "joins, 200 B, idle"', '')
  .parse();
const options = command.opts<{ megabytes: number; expiring: number; rounds: number; only: string }>();
if (![options.megabytes, options.expiring, options.rounds].every((figure) => figure >= 1))
  command.error('--megabytes, --expiring and --rounds take a number of at least 1');

const VALUES = { '200 B': 200, '10 KB': 10_000 };

const trials = new Map<string, (cluster: BulkCluster) => Promise<Results>>();
for (const [name, copy] of Object.entries({ refill, joins }))
  for (const [size, bytes] of Object.entries(VALUES)) {
    const data = { keys: Math.ceil((options.megabytes * 1e6) / bytes), bytes };
    const load = new HalfLoad(data);
    trials.set(`${name}, ${size}, idle`, (cluster) => copy(cluster, data));
    trials.set(`${name}, ${size}, half load`, (cluster) => copy(cluster, data, load));
  }
trials.set('expiry', (cluster) => expiry(cluster, { keys: options.expiring, bytes: VALUES['200 B'] }));
const chosen = [...trials].filter(([title]) => new RegExp(options.only).test(title));
if (chosen.length === 0) command.error(`--only matches none of: ${[...trials.keys()].join('; ')}`);

const versionOf = (checkout: string): string =>
  JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version;
const shown = (figure: number): string => (figure < 100 ? figure.toFixed(1) : whole(figure));

const report = new Report();
report.head(
  'trial',
  'figure',
  'this build',
  ...command.args.map((one) => `${versionOf(one)} (times this build)`),
);
for (const [title, trial] of chosen) {
  const runs = await inTurn(['.', ...command.args], options.rounds, (build) => BulkCluster.use(build, trial));
  for (const name of Object.keys(runs[0][0])) {
    const [own, ...others] = runs.map((rounds) => rounds.map((results) => results[name]));
    const beside = (theirs: readonly number[]): string =>
      `${shown(median(theirs))} (${median(theirs.map((figure, i) => figure / own[i])).toFixed(2)})`;
    report.row(title, name, shown(median(own)), ...others.map(beside));
  }
}

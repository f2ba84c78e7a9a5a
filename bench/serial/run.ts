import { Command } from 'commander';
import { say } from '../report.js';
import { failures, trialTable } from './report.js';
import { type Trial, trial } from './trial.js';

const DESCRIPTION = `Kills, stops and cuts off real nodes at random, and judges the replies.
Clients swap, count, transfer money and compete for a lock.
heartbeat-interval 50 and request-timeout 1000 make leaders change often.
An anomaly is a history that no order of the operations explains.
Unknown requests may take effect at any time, refused ones never.`;

const options = new Command('npm run bench -- serial')
  .description(DESCRIPTION)
  .option('--seconds <n>', 'for each size of cluster', Number, 600)
  .option('--nodes <list>', 'sizes of clusters', '3,5')
  .option('--seed <n>', 'of what is done to the nodes', Number, 1)
  .parse()
  .opts<{ seconds: number; nodes: string; seed: number }>();

const trials: Trial[] = [];
for (const nodes of options.nodes.split(',').map(Number)) {
  say(`${nodes} nodes, ${options.seconds} s, seed ${options.seed} ...`);
  const one = await trial({ nodes, seconds: options.seconds, seed: options.seed });
  trials.push(one);
  for (const line of failures(one)) say(line);
}
const table = trialTable(trials);
say(`\n${table}`);
process.exitCode = trials.every((one) => failures(one).length === 0) ? 0 : 1;

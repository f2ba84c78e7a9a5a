import { Command } from 'commander';
import { inTurn } from '../measure.js';
import { savePart, say } from '../report.js';
import { etcdName, NO_ETCD, startEtcd } from './etcd.js';
import { type CasFigures, measureCas, type Work } from './load.js';
import { casTable } from './report.js';
import { startRing } from './ring.js';
import type { Store } from './store.js';

const NODES = 3;
const KEYS = 10_000;
const WORKS: readonly Work[] = [
  'first swaps of own keys',
  'swaps of own keys',
  'swaps by one client',
  'swaps of one key',
  'sets of own keys',
];

const command = new Command('npm run bench -- cas')
  .description('Measures writes and compare-and-swap beside etcd: three nodes each, 50 clients.')
  .option('--seconds <n>', 'of each measurement', Number, 10)
  .option('--repeat <n>', 'rounds, whose medians are told', Number, 3)
  .option('--save', 'write the table into RESULTS.md')
  .parse();
const options = command.opts<{ seconds: number; repeat: number; save?: true }>();

/** Each round has a cluster of its own, so that nobody pays for another one's compactions and heartbeats. */
async function round(start: (nodes: number) => Promise<Store>): Promise<CasFigures[]> {
  const store = await start(NODES);
  try {
    return await measureCas(store, WORKS, KEYS, options.seconds);
  } finally {
    await store.stop();
  }
}

const peer = etcdName() ?? command.error(NO_ETCD);
const [ours, peers] = await inTurn([startRing, startEtcd], options.repeat, round);
const table = casTable(
  peer,
  WORKS.map((work, i) => ({ work, ours: ours.map((run) => run[i]), peers: peers.map((run) => run[i]) })),
);
say(table);
if (options.save) savePart('etcd', table);

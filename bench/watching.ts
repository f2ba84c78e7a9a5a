import { Command } from 'commander';
import { fill } from './fill.js';
import { inTurn, KEYS, measure, medianFigures, pairedRatio, type Workload } from './measure.js';
import { share, table, whole } from './speed-table.js';
import { ringkv } from './systems.js';

const EVERY_MS = 1000;
const LEAST_SHARE = 0.97;
/** A second or so of each. */
const WORK: readonly Workload[] = [
  { test: 'set', requests: 12_000 },
  { test: 'get', requests: 30_000 },
];

const { rounds } = new Command('bench:watching')
  .description(
    'What it costs that three nodes are watched: /metrics of each and /cluster are asked for once a second, as Prometheus and an open page would do. Such a cluster takes turns with one without an HTTP port.',
  )
  .option('--rounds <n>', 'of each', Number, 30)
  .parse()
  .opts<{ rounds: number }>();

const systems = [await ringkv(3), await ringkv(3, { 'http-port': '0' })];
try {
  const urls = await Promise.all(systems[1].nodes.map((node) => node.httpUrl()));
  const watched = [...urls.map((url) => `${url}/metrics`), `${urls[0]}/cluster`];
  /** For how long the watched cluster has been under load, ms: it is asked only then, so that the other one pays nothing. */
  let busyMs = 0;
  let isWatched = false;
  setInterval(() => {
    if (!isWatched) return;
    busyMs += EVERY_MS / 10;
    if (busyMs % EVERY_MS === 0) for (const url of watched) void fetch(url).then((answer) => answer.text());
  }, EVERY_MS / 10).unref();
  for (const { ports } of systems) await fill(ports[0], KEYS);
  const rows: string[][] = [];
  for (const work of WORK) {
    const [bare, seen] = await inTurn(systems, rounds, (system) => {
      isWatched = system === systems[1];
      return measure(system, work);
    });
    rows.push([
      String(work.test).toUpperCase(),
      ...[bare, seen].map((runs) => whole(medianFigures(runs).throughput)),
      share(pairedRatio(seen, bare, 'throughput'), LEAST_SHARE),
      pairedRatio(seen, bare, 'cpu').toFixed(2),
    ]);
  }
  isWatched = false;
  console.log(table(['requests/s', 'without', 'watched', 'share', 'times the CPU'], rows));
} finally {
  for (const system of systems) await system.stop();
}

// A third node joins, and is then refilled: once in an idle cluster, and once while clients write all they
// can.

import { rmSync } from 'node:fs';
import { RingCluster, type RingNode } from '../../compat-tests/harness/servers.js';
import { type Figures, measure, median } from '../measure.js';
import { type Report, whole } from '../report.js';
import { fillRandomly } from './random-fill.js';
import { holds, says, secondsOf } from './waiting.js';

const REQUESTS_PER_RUN = 10_000;
const USUAL_RUNS = 5;

interface Copy {
  readonly seconds: number;
  /** The clients' runs during the copy, and after it. */
  readonly during: readonly Figures[];
  readonly usual: readonly Figures[];
}

async function timed(copy: () => Promise<void>, load: (() => Promise<Figures>) | undefined): Promise<Copy> {
  const [during, usual]: Figures[][] = [[], []];
  let isOver = false;
  const seconds = secondsOf(copy).finally(() => {
    isOver = true;
  });
  while (load !== undefined && usual.length < USUAL_RUNS) (isOver ? usual : during).push(await load());
  return { seconds: await seconds, during, usual };
}

async function joinAndRefill(keys: number, bytes: number, isLoaded: boolean): Promise<Copy[]> {
  const cluster = await RingCluster.start(1, { 'cluster-secret': 'of the benchmark' });
  const [{ port }] = cluster.nodes;
  const system = { name: 'RingKV', ports: [port], pids: [], stop: () => cluster.stop() };
  const load = (): Promise<Figures> =>
    measure(system, { test: 'set', requests: REQUESTS_PER_RUN, keys, bytes });
  let last: RingNode;
  const join = async (): Promise<void> => {
    last = await cluster.join();
    await holds(last.port, keys);
    await says(port, /ring_phase:stable/, 'INFO');
  };
  const refill = async (): Promise<void> => {
    await last.process.stop('SIGKILL');
    rmSync(last.dir, { recursive: true });
    await last.start();
    await holds(last.port, keys);
  };
  try {
    await fillRandomly(port, keys, bytes);
    await join();
    return [await timed(join, isLoaded ? load : undefined), await timed(refill, isLoaded ? load : undefined)];
  } finally {
    await system.stop();
  }
}

export async function copiesUnderLoad(report: Report, keys: number, bytes: number): Promise<void> {
  const [idle, loaded] = [await joinAndRefill(keys, bytes, false), await joinAndRefill(keys, bytes, true)];
  report.say('');
  report.head('copy', 'idle, s', 'under load, s', 'p99 meanwhile, ms', 'writes a second');
  for (const [i, name] of ['a join', 'a refill'].entries()) {
    const { seconds, during, usual } = loaded[i];
    const of = (runs: readonly Figures[], field: keyof Figures): string =>
      whole(median(runs.map((run) => run[field])));
    const both = (field: keyof Figures): string => `${of(during, field)} (usually ${of(usual, field)})`;
    report.row(
      `${name}, ${whole(keys)} keys`,
      whole(idle[i].seconds),
      whole(seconds),
      both('p99'),
      both('throughput'),
    );
  }
}

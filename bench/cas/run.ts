import { spawnSync } from 'node:child_process';
import { Command } from 'commander';
import { say } from '../report.js';
import { startEtcd } from './etcd.js';
import { type CasFigures, measureCas, type Work } from './load.js';
import { type CasRow, casTable } from './report.js';
import { startRing } from './ring.js';
import type { Store } from './store.js';

const NODES = 3;
const KEYS = 10_000;

const FIRST: Work = 'first swaps of own keys';
const OWN_KEYS: Work = 'swaps of own keys';
const ONE_CLIENT: Work = 'swaps by one client';
const ONE_KEY: Work = 'swaps of one key';
const SETS: Work = 'sets of own keys';

const DESCRIPTION = `Measures compare-and-swap beside etcd: three nodes each, 50 clients.
A swap is a Txn in etcd, and SET key new IFEQ old GET in RingKV.
Both answer when a majority has synced it. Clients run in closed loops.
Own keys are 10,000 keys with one writer each. First swaps use each key once.
All clients compete for the one key. Latency is per attempt.`;

const options = new Command('npm run bench -- cas')
  .description(DESCRIPTION)
  .option('--seconds <n>', 'of each measurement', Number, 10)
  .option('--repeat <n>', 'rounds, whose medians are told', Number, 3)
  .parse()
  .opts<{ seconds: number; repeat: number }>();

/** A system, how it is started, and what it is measured at. */
interface Contestant {
  readonly name: string;
  readonly works: readonly Work[];
  start(): Promise<Store>;
}

const ETCD = 'etcd';
/** What CAS has to confirm is synced whatever the setting; plain writes are not, by default. */
const RING = 'RingKV';
const RING_ALWAYS = 'RingKV, `appendfsync always`';

const CONTESTANTS: readonly Contestant[] = [
  { name: ETCD, works: [FIRST, OWN_KEYS, ONE_CLIENT, ONE_KEY, SETS], start: () => startEtcd(NODES) },
  { name: RING, works: [FIRST, OWN_KEYS, ONE_CLIENT, ONE_KEY], start: () => startRing(NODES, RING, {}) },
  {
    name: RING_ALWAYS,
    works: [FIRST, OWN_KEYS, ONE_CLIENT, ONE_KEY, SETS],
    start: () => startRing(NODES, RING_ALWAYS, { appendfsync: 'always' }),
  },
];

process.exitCode = await main();

async function main(): Promise<number> {
  if (spawnSync('etcd', ['--version']).status !== 0) {
    process.stderr.write(
      'The benchmark cannot run: etcd is not there (Debian, Ubuntu: apt-get install etcd-server)\n',
    );
    return 1;
  }
  const runs = new Map<string, CasFigures[]>();
  for (let round = 0; round < options.repeat; round++)
    for (const contestant of CONTESTANTS) await measureAll(contestant, runs);
  const table = casTable(rowsOf(runs));
  say(`\n${table}`);
  return 0;
}

/** On a cluster of its own, so that nobody pays for another one's compactions and heartbeats. */
async function measureAll(
  { name, works, start }: Contestant,
  runs: Map<string, CasFigures[]>,
): Promise<void> {
  const store = await start();
  try {
    const figures = await measureCas(store, works, KEYS, options.seconds);
    works.forEach((work, i) => {
      const known = runs.get(nameOf(work, name)) ?? [];
      runs.set(nameOf(work, name), [...known, figures[i]]);
      const rate = `${Math.round(figures[i].successes)} successes/s, p99 ${figures[i].p99.toFixed(1)} ms`;
      say(`${work.padEnd(24)} ${name.padEnd(30)} ${rate}`);
    });
  } finally {
    await store.stop();
  }
}

function rowsOf(runs: ReadonlyMap<string, CasFigures[]>): CasRow[] {
  return [FIRST, OWN_KEYS, ONE_CLIENT, ONE_KEY, SETS].flatMap((work) =>
    CONTESTANTS.filter(({ works }) => works.includes(work)).map(({ name }) => ({
      work,
      system: name,
      runs: runs.get(nameOf(work, name))!,
    })),
  );
}

function nameOf(work: Work, system: string): string {
  return `${work} by ${system}`;
}

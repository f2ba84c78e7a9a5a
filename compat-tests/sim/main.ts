import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError } from 'commander';
import { doAll, type Job } from './cli/pool.js';
import { Summary } from './cli/summary.js';
import { MUTANTS } from './mutants/all.js';
import type { Catch } from './mutants/hunt.js';
import { broken, type RunOptions, type SeedResult } from './run-seed.js';
import { Racks } from './shards/racks.js';

/** One in this many seeds runs twice, to check that the simulation is deterministic. */
const TWICE_EVERY = 20;
const PROGRESS_MS = 5000;
const SEEDS_PER_MUTANT = 300;
/** Flags that choose the kinds of clients and changes. */
const KINDS = [
  'plain',
  'serial',
  'contexts',
  'elastic',
  'replicas',
  'waiting',
  'handovers',
  'walks',
  'cache',
  'backups',
  'pages',
  'commands',
  'steps',
  'service',
  'search',
] as const;

interface Options {
  readonly seeds: number;
  readonly from: number;
  readonly seed?: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly strict?: true;
  readonly sloppy?: true;
  readonly logged?: true;
  readonly unlogged?: true;
  readonly serial?: true;
  readonly contexts?: true;
  readonly elastic?: true;
  readonly replicas?: true;
  readonly waiting?: true;
  readonly handovers?: true;
  readonly walks?: true;
  readonly listings?: true;
  readonly cache?: true;
  readonly backups?: true;
  readonly pages?: true;
  readonly chunks?: true;
  readonly forgetting?: true;
  readonly commands?: true;
  readonly steps?: true;
  readonly service?: true;
  readonly search?: true;
  readonly expiries?: true;
  readonly leases?: true;
  readonly growth?: true;
  readonly perSlot?: true;
  readonly flushes?: true;
  readonly prefixes?: true;
  readonly shards?: true;
  readonly transactions?: true;
  readonly power?: true;
  readonly refills?: true;
  readonly series?: true;
  readonly racks?: true;
  readonly plain?: true;
  readonly unsharded?: true;
  readonly sharded?: true;
  readonly key?: string;
  readonly lines: number;
  readonly workers: number;
  readonly failures: number;
  readonly mutants?: true;
  readonly mutant?: readonly string[];
}

const options = new Command('simulate')
  .description(
    'Runs whole clusters on a simulated clock, network and disk, in a hostile world, and checks what is promised.',
  )
  .option('--seeds <n>', 'how many seeds', whole, 100)
  .option('--from <seed>', 'the first of them', whole, 1)
  .option('--seed <n>', 'this seed alone, with the timeline of what went wrong', whole)
  .option('--nodes <n>', 'nodes of each cluster', whole, 5)
  .option('--minutes <n>', 'simulated minutes of trouble in each run', positive, 10)
  .option('--strict', 'always `sloppy no` (otherwise the seed decides)')
  .option('--sloppy', 'always `sloppy yes`')
  .option('--logged', 'nodes always keep a commit log (otherwise the seed decides)')
  .option('--unlogged', 'they never do')
  .option('--unsharded', 'clusters are unsharded, and clients take steps over slots and databases')
  .option('--sharded', 'they never are')
  .option(
    '--forgetting',
    'tombstones always go within seconds, expired keys leave none, and old folders return',
  )
  .option('--serial', 'clients that compare and swap, and count and pay at SERIAL: judged to be linearizable')
  .option('--contexts', 'clients that put and delete with the context of what they have read')
  .option('--waiting', 'clients that wait for jobs, and get each that was added')
  .option('--elastic', 'nodes join, leave, are replaced and removed, at the worst moments')
  .option('--replicas', 'so they do, and the number of replicas changes (otherwise in a third of such seeds)')
  .option('--handovers', 'nodes take slots over from their coordinators, and give them back')
  .option('--cache', 'nothing but clients that write more than maxmemory')
  .option('--backups', 'nothing but a bank, whose sum has to be right in every snapshot')
  .option('--pages', 'nothing but clients of collections, with tiny pages and a tight cache')
  .option('--chunks', 'with any clients: every string has several chunks')
  .option('--flushes', 'with plain clients or those of steps: databases are flushed, and the judges know it')
  .option('--prefixes', 'with any clients of an unsharded cluster: the slot prefixes change again and again')
  .option('--walks', 'clients that walk the whole keyspace, and miss nothing that was there all the time')
  .option('--listings', 'only walks that must see every acknowledged write: also with --growth or --shards')
  .option('--commands', "clients that send pipelines, and commands of every family, to the server's own code")
  .option('--steps', 'only steps over slots and databases, while the ring or the mode changes: cheap seeds')
  .option('--service', 'busy nodes, heavy commands and a failing minority, and no error allowed: cheap seeds')
  .option(
    '--search',
    'only clients that write documents, search them and change indexes; with --growth on shards',
  )
  .option('--expiries', 'only keys that expire in waves, in each kind of cluster, while replicas are absent')
  .option('--leases', 'only readers on three nodes with wrong clocks, while the lead is taken: cheap seeds')
  .option('--growth', 'only steps within one slot at default levels, while three nodes grow to up to six')
  .option('--per-slot', 'with --growth: each slot always has a register of its own')
  .option(
    '--shards',
    'the same, while three nodes grow to twelve and shrink again: dear seeds; with --service, that check on shards',
  )
  .option('--transactions', 'as --growth, or with --shards as that, but steps and pipelines span shards')
  .option('--power', 'only steps without pauses, while three nodes lose power: cheap seeds')
  .option('--refills', 'only a queue and a counter, while three nodes grow and one of them loses its disk')
  .option('--series', 'the same for time series with rules, which are also backed up and restored')
  .option('--racks', 'no seeds: counts the messages of --nodes nodes in three racks, loses one, adds a node')
  .option('--plain', 'none of these kinds (without any of these flags each seed has its own mix of them)')
  .option('--key <key>', 'with --seed: the key whose timeline is shown')
  .option('--lines <n>', 'lines of a timeline, at most', whole, 80)
  .option('--workers <n>', 'processes', whole, availableParallelism())
  .option('--failures <n>', 'stop after so many failing seeds', whole, 5)
  .option(
    '--mutants',
    'runs the protocol with one mistake after another in it, which the checks have to find',
  )
  .option('--mutant <names...>', 'with --mutants: only those whose names contain one of these')
  .parse()
  .opts<Options>();

// Exit if the reader closes the pipe, as `| head` does.
process.stdout.once('error', () => process.exit(1));
if (options.racks) process.exitCode = reportRacks(options);
else process.exitCode = options.mutants ? await huntMutants(options) : await main(options);

async function main({ seed, seeds, from, workers, failures }: Options): Promise<number> {
  const summary = new Summary();
  const beganAt = performance.now();
  const minutes = (): number => (performance.now() - beganAt) / 60_000;
  const [first, count] = seed === undefined ? [from, seeds] : [seed, 1];
  const all = jobs(range(first, first + count));
  const progress = setInterval(() => {
    const speed = Math.round(summary.simulatedMinutes / minutes());
    print(
      `${summary.seeds} of ${count} seeds, ${summary.failed} failed, ${speed} simulated minutes per minute`,
    );
  }, PROGRESS_MS);
  await doAll<RunOptions, SeedResult>(all, seed === undefined ? workers : 1, (job, done) => {
    const result = done ?? broken(job.seed, new Error('its process ended'));
    summary.add(result);
    if (result.violations.length > 0) print(failure(result));
    else if (seed !== undefined)
      print(`seed ${seed}: nothing wrong, hash ${result.hash}\n${result.timeline ?? ''}`);
    return summary.failed < failures;
  });
  clearInterval(progress);
  print(`\n${summary.text(minutes())}`);
  return summary.failed > 0 ? 1 : 0;
}

/**
 * Runs the selected mutants and returns the exit code. Each must cause a violation in a run that passes
 * without it.
 */
async function huntMutants({ workers, mutant }: Options): Promise<number> {
  const unknown = mutant?.find((part) => ![...MUTANTS.keys()].some((name) => name.includes(part)));
  if (unknown !== undefined) {
    print(`no mutant has "${unknown}" in its name`);
    return 1;
  }
  const names = [...MUTANTS.keys()].filter((name) => mutant?.some((part) => name.includes(part)) ?? true);
  const caught: Catch[] = [];
  const hunts = names.map((name) => ({ mutant: name, mostSeeds: SEEDS_PER_MUTANT }));
  let escaped = 0;
  await doAll<Extract<Job, { mutant: string }>, Catch>(hunts.values(), workers, (job, one) => {
    const found = one?.seed !== undefined && one.without === '';
    if (one !== undefined) caught.push(one);
    if (!found) escaped++;
    print(
      `${found ? 'found' : 'NOT FOUND'}  ${job.mutant}${one?.without ? `: wrong without it too: ${one.without}` : ''}`,
    );
    return true;
  });
  caught.sort((a, b) => names.indexOf(a.name) - names.indexOf(b.name));
  print('\n| mutant | mistake | seed | found by | broken assertion |\n|---|---|---|---|---|');
  for (const { name, mistake, seed, violation, assertion } of caught)
    print(
      `| ${name} | ${mistake} | ${seed ?? '-'} | ${violation.split('\n')[0].slice(0, 160)} | ${assertion} |`,
    );
  const asserted = caught.filter(({ assertion }) => assertion !== '').length;
  print(`\n${names.length - escaped} of ${names.length} found; the assertions alone find ${asserted}`);
  return escaped > 0 ? 1 : 0;
}

function reportRacks({ nodes }: Options): number {
  const racks = new Racks(nodes);
  for (const [name, value] of racks.figures()) print(`${name}: ${Number(value.toFixed(2))}`);
  const { violations } = racks.world.checker;
  for (const violation of violations) print(violation);
  return violations.length > 0 ? 1 : 0;
}

function* jobs(seeds: Iterable<number>): Generator<RunOptions> {
  const sloppy = options.strict ? false : options.sloppy;
  const logged = options.unlogged ? false : options.logged;
  const mixed = !KINDS.some((kind) => options[kind]);
  const unsharded = options.sharded ? false : options.unsharded;
  for (const seed of seeds)
    yield { ...options, seed, sloppy, logged, unsharded, mixed, twice: seed % TWICE_EVERY === 0 };
}

function failure({ seed, violations, timeline }: SeedResult): string {
  const { nodes, minutes } = options;
  const modes = Object.entries(options).filter(([, is]) => is === true);
  const mode = modes.map(([name]) => ` --${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`).join('');
  return [
    `\nseed ${seed} failed: npm run simulate -- --seed ${seed} --nodes ${nodes} --minutes ${minutes}${mode}`,
    ...violations.slice(0, 10).map((text) => `  ${text}`),
    ...(violations.length > 10 ? [`  and ${violations.length - 10} more`] : []),
    timeline ?? '',
  ].join('\n');
}

function* range(from: number, to: number): Generator<number> {
  for (let one = from; one < to; one++) yield one;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function whole(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 0) throw new InvalidArgumentError('a whole number is wanted');
  return value;
}

function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError('a number above 0 is wanted');
  return value;
}

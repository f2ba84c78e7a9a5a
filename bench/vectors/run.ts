// `npm run bench -- vectors`: the nearest vectors by search and by vector sets, beside Redis's vector sets
// and, if it is named, another build. bench/README.md has the method.
import { Command } from 'commander';
import { RedisServer } from '../../compat-tests/harness/servers.js';
import { Report, say, table, whole } from '../report.js';
import { ringkv, type System } from '../systems.js';
import { clusters, type DataSet, HITS, trueAnswers } from './data.js';
import { glove } from './glove.js';
import { KNN, type Search, Trial, VSIM, VSIM_TRUTH } from './trial.js';

const MEMORY = { 'memory-limit': '1gb' };
const MILLION_MEMORY = { 'memory-limit': '10gb' };
const DEFAULT_PARTS = 'clusters,glove';
const ALL_SYSTEMS = 'search,sets,replicated,redis,other';

const command = new Command('npm run bench -- vectors')
  .argument('[folder]', 'a built checkout to compare with')
  .option('--parts <list>', 'the data sets; `million` is a further one', DEFAULT_PARTS)
  .option('--systems <list>', 'what to measure on them', ALL_SYSTEMS)
  .option('--scale <n>', 'multiplies the numbers of vectors, such as 0.1', Number, 1)
  .option('--seconds <n>', 'of a row', Number, 4)
  .option('--nodes <n>', 'for the replicated set, and the index of the clusters', Number, 3)
  .option('--save', 'write the table into RESULTS.md')
  .parse();
const options = command.opts<
  Record<'parts' | 'systems', string> & Record<'scale' | 'seconds' | 'nodes', number> & { save?: true }
>();
const wanted = new Set(options.systems.split(','));
const report = new Report();
const comparisons: string[][] = [];

type Row = Record<'ms' | 'recall' | 'p99' | 'firstMs', number>;
/** The figures of a system that was left out. */
const NO_ROW: Row = { ms: Number.NaN, recall: Number.NaN, p99: Number.NaN, firstMs: Number.NaN };

/** One data set, and the systems that hold it. */
class Part {
  private readonly systems: System[] = [];
  private truth: Set<number>[] = [];

  constructor(private readonly data: DataSet) {}

  /** Starts a system, if `--systems` names it. */
  async trial(name: string, start: () => Promise<System>): Promise<Trial | undefined> {
    if (!wanted.has(name)) return undefined;
    this.systems.push(await start());
    return new Trial(this.systems.at(-1)!, this.data);
  }

  /** Redis takes longer than all the others together, so it has one core, and they take turns on the rest. */
  async load(
    redis: Trial | undefined,
    sets: Trial | undefined,
    ...indexes: (Trial | undefined)[]
  ): Promise<(number | undefined)[]> {
    const ours = async (): Promise<number | undefined> => {
      const ms = await sets?.loadSet();
      for (const trial of indexes) {
        await trial?.index('FLAT');
        await trial?.loadDocuments();
        await trial?.settle();
      }
      this.truth = await trueAnswers(this.data);
      return ms;
    };
    const times = await Promise.all([redis?.loadSet(), ours()]);
    const { title, count, dimensions } = this.data;
    const name = `${whole(count)} ${title} vectors of ${dimensions} dimensions`;
    if (comparisons.length > 0) report.say('');
    comparisons.push([`**${name}**`, '', '', '']);
    report.head(name, 'processor ms', 'recall', 'a GET meanwhile, ms', 'most MB', 'first search, ms');
    return times;
  }

  /** Returns the ms of an add: alone, and in a pipeline. */
  async adds(title: string, trial: Trial | undefined, pipelined = Number.NaN): Promise<number[]> {
    if (trial === undefined) return [Number.NaN, Number.NaN];
    const singly = await trial.completeSet();
    report.row(title, `${singly.toFixed(2)}; pipelined ${pipelined.toFixed(2)}`, '', '', '', '');
    return [singly, pipelined];
  }

  /** `first`: measures the first search of a new leader, after the others. */
  async searches(
    title: string,
    trial: Trial | undefined,
    search: Search,
    first?: (trial: Trial) => Promise<number>,
  ): Promise<Row> {
    if (trial === undefined) return NO_ROW;
    const { ms, recall, waits, megabytes } = await trial.measure(search, this.truth, options.seconds);
    const [p99, longest] = [waits[Math.floor(0.99 * waits.length)], waits.at(-1)!];
    const firstMs = (await first?.(trial)) ?? Number.NaN;
    const wait = `p99 ${p99.toFixed(1)}, longest ${whole(longest)}`;
    report.row(title, ms.toFixed(1), recall.toFixed(3), wait, whole(megabytes), first ? whole(firstMs) : '');
    return { ms, recall, p99, firstMs };
  }

  async stop(): Promise<void> {
    for (const system of this.systems) await system.stop();
  }
}

/** Holds a figure against its bound. Missing a binding one at full size gives exit code 1. */
function compare(
  kind: 'binding' | 'aim',
  title: string,
  figure: number,
  sign: '<=' | '>=',
  bound: number,
): void {
  if (Number.isNaN(figure)) return;
  const isMet = sign === '<=' ? figure <= bound : figure >= bound;
  const [shown, limit] = [figure, bound].map((one) => Number(one.toPrecision(3)));
  comparisons.push([title, String(shown), `${kind}: ${sign} ${limit}`, isMet ? 'met' : 'MISSED']);
  if (!isMet && kind === 'binding' && options.scale === 1) process.exitCode = 1;
}

/** It writes nothing to its disk, which is its quickest way. */
async function redis(): Promise<System> {
  const server = await RedisServer.startNewest();
  return { name: 'Redis', ports: [server.port], pids: [server.process.pid], stop: () => server.stop() };
}

/** Measures what all data sets have in common. Returns the rows of the approximate searches. */
async function contest(part: Part, nodes: number, memory: Record<string, string>, other?: Trial) {
  const peer = await part.trial('redis', redis);
  const sets = await part.trial('sets', () => ringkv(1, memory));
  const index = await part.trial('search', () => ringkv(nodes, memory));
  const [peerLoadMs, loadMs] = await part.load(peer, sets, index, other);
  const peerAdds = await part.adds('`VADD` in Redis', peer, peerLoadMs);
  const adds = await part.adds('`VADD`', sets, loadMs);
  const peerVsim = await part.searches('`VSIM` in Redis', peer, VSIM);
  const vsim = await part.searches('`VSIM`', sets, VSIM, (trial) => trial.firstSearch(VSIM));
  await part.searches('`VSIM` with `TRUTH`', sets, VSIM_TRUTH);
  const replicated = await part.trial('replicated', () => ringkv(options.nodes, memory));
  await replicated?.loadWholeSet();
  const failover = await part.searches(`\`VSIM\`, ${options.nodes} nodes`, replicated, VSIM, (trial) =>
    trial.firstSearch(VSIM),
  );
  const where = nodes > 1 ? `, ${nodes} nodes` : '';
  const flat = await part.searches(`a \`FLAT\` field${where}`, index, KNN, (trial) => trial.firstSearch(KNN));
  await index?.index('HNSW');
  const hnsw = await part.searches(`an \`HNSW\` field${where}`, index, KNN, (trial) =>
    trial.firstSearch(KNN),
  );
  compare('binding', "VADD, of Redis's time", adds[0] / peerAdds[0], '<=', 1);
  compare('binding', "pipelined VADD, of Redis's time", adds[1] / peerAdds[1], '<=', 1);
  compare('binding', 'FLAT, recall', flat.recall, '>=', 1);
  for (const [name, row] of Object.entries({ HNSW: hnsw, VSIM: vsim })) {
    compare('aim', `${name}, of the time of Redis's VSIM`, row.ms / peerVsim.ms, '<=', 2);
    compare('aim', `${name}, recall less that of Redis`, row.recall - peerVsim.recall, '>=', 0);
  }
  for (const [name, row] of Object.entries({ FLAT: flat, HNSW: hnsw, VSIM: vsim })) {
    compare('aim', `${name}, ms of the first search`, row.firstMs, '<=', 500);
    compare('aim', `${name}, p99 of a GET in ms`, row.p99, '<=', 10);
  }
  compare('aim', 'VSIM, ms of the first search after a failover', failover.firstMs, '<=', 500);
  return { HNSW: hnsw, VSIM: vsim };
}

async function ofClusters(part: Part): Promise<void> {
  const [folder] = command.args;
  const other = folder === undefined ? undefined : await part.trial('other', () => ringkv(1, MEMORY, folder));
  await contest(part, options.nodes, MEMORY, other);
  await part.searches('an index in the other build', other, KNN, (trial) => trial.firstSearch(KNN));
}

async function ofGlove(part: Part): Promise<void> {
  const approximate = await contest(part, 1, MEMORY);
  for (const [title, { recall }] of Object.entries(approximate))
    compare('binding', `${title}, recall`, recall, '>=', 0.98);
}

/** Redis would need an hour for these adds, and an index four times the disk of a set. */
async function ofMillion(part: Part): Promise<void> {
  const sets = await part.trial('sets', () => ringkv(1, MILLION_MEMORY));
  const [, loadMs] = await part.load(undefined, sets);
  await part.adds('`VADD`, with `memory-limit 10gb`', sets, loadMs);
  const vsim = await part.searches('`VSIM`', sets, VSIM, (trial) => trial.firstSearch(VSIM));
  await part.searches('`VSIM` with `TRUTH`', sets, VSIM_TRUTH);
  compare('aim', 'VSIM, processor ms', vsim.ms, '<=', 30);
}

const scaled = (count: number): number => Math.max(2 * HITS, Math.round(count * options.scale));
const PARTS: Readonly<Record<string, readonly [data: () => DataSet, play: (part: Part) => Promise<void>]>> = {
  clusters: [() => clusters(scaled(100_000), 100), ofClusters],
  glove: [() => glove(scaled(100_000), 1000), ofGlove],
  million: [() => clusters(scaled(1_000_000), 30), ofMillion],
};
const names = options.parts.split(',');
if (!names.every((name) => name in PARTS)) command.error(`The parts are ${Object.keys(PARTS).join(', ')}.`);
if (![...wanted].every((name) => ALL_SYSTEMS.split(',').includes(name)))
  command.error(`The systems are ${ALL_SYSTEMS}.`);
const isMillion = options.parts === 'million';
if (wanted.has('redis') && !isMillion && process.env['NEWEST_REDIS'] === undefined)
  command.error('Set NEWEST_REDIS to a Redis 8, or leave `redis` out of --systems.');
const isWhole = options.scale === 1 && options.systems === ALL_SYSTEMS;
if (options.save && !(isWhole && (isMillion || options.parts === DEFAULT_PARTS)))
  command.error('--save needs the full size, all systems, and the default parts or `million` alone.');
for (const name of names) {
  const [data, play] = PARTS[name];
  const part = new Part(data());
  await play(part).finally(() => part.stop());
}
if (options.save && isMillion) report.save('million-vectors');
else if (options.save) report.save('vectors');
say(`\n${table(['comparison', 'figure', 'bound', 'result'], comparisons)}`);

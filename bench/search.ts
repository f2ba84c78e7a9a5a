// `npm run bench -- search`: JSON beside strings, writes with and without an index, selective queries among
// many documents, and the nearest vectors. Each part has three new nodes.
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { inTurn, measure, median, medianFigures, pairedRatio, residentMB } from './measure.js';
import { Report, whole } from './report.js';
import { ringkv, type System } from './systems.js';

const RANDOM = '__rand_int__';
const WRITTEN_KEYS = 10_000;
const LOADED_AT_ONCE = 500;
/** The number of documents that a selective query finds, and of the nearest vectors. */
const HITS = 10;

const options = new Command('npm run bench -- search')
  .option('--parts <list>', 'what to measure', 'json,writes,queries,vectors')
  .option('--requests <n>', 'of one round of json and writes', Number, 30_000)
  .option('--rounds <n>', 'of json and writes', Number, 3)
  .option('--documents <list>', 'the rising sizes of the index for queries', '100000,1000000')
  .option('--vectors <n>', 'in the index', Number, 100_000)
  .option('--dimensions <n>', 'of a vector', Number, 768)
  .option('--memory-limit <size>', 'of each node', 'auto')
  .option('--dry', 'do not write the table into RESULTS.md')
  .parse()
  .opts<
    Record<'parts' | 'documents' | 'memoryLimit', string> &
      Record<'requests' | 'rounds' | 'vectors' | 'dimensions', number> & { dry?: true }
  >();
const report = new Report();

async function send(client: RespConnection, commands: readonly string[][]): Promise<void> {
  const error = (await client.pipeline(commands)).find((reply) => reply.startsWith('-'));
  if (error !== undefined) throw new Error(error);
}

async function load(
  client: RespConnection,
  from: number,
  to: number,
  write: (i: number) => string[],
): Promise<void> {
  for (let at = from; at < to; at += LOADED_AT_ONCE)
    await send(
      client,
      Array.from({ length: Math.min(LOADED_AT_ONCE, to - at) }, (_, i) => write(at + i)),
    );
}

function create(client: RespConnection, schema: string): Promise<void> {
  return send(client, [`FT.CREATE idx PREFIX 1 doc: SCHEMA ${schema}`.split(' '), ['FT.SEARCH', 'idx', '*']]);
}

type Contender = readonly [title: string, system: System, test: readonly string[]];

/** Reports the rate of each contender, and its share of the first one's. */
async function compare(...all: readonly Contender[]): Promise<void> {
  const play = ([, system, test]: Contender): ReturnType<typeof measure> =>
    measure(system, { test, requests: options.requests, keys: WRITTEN_KEYS });
  await inTurn(all, 1, play);
  const runs = await inTurn(all, options.rounds, play);
  for (const [i, [title]] of all.entries()) {
    const share =
      i === 0 ? '' : `, ${pairedRatio(runs[i], runs[0], 'throughput').toFixed(2)} of ${all[0][0]}`;
    const { throughput, cpu } = medianFigures(runs[i]);
    report.row(title, `${whole(throughput)} a second (${whole(cpu)} µs of processor time)${share}`);
  }
}

/** Returns the times of searches that run one after the other, in ms. */
async function timesOf(client: RespConnection, count: number, words: () => string[]): Promise<number[]> {
  const times: number[] = [];
  while (times.length < count) {
    const argv = ['FT.SEARCH', 'idx', ...words()];
    const start = performance.now();
    const reply = await client.command(...argv);
    times.push(performance.now() - start);
    if (reply.split('\r\n')[1] !== `:${HITS}`) throw new Error(`${argv[2]} gave ${reply.slice(0, 200)}`);
  }
  return times;
}

function spread(times: readonly number[]): string {
  const [middle, high] = [median(times), times.toSorted((a, b) => a - b)[Math.floor(0.99 * times.length)]];
  return `median ${middle.toFixed(1)} ms, p99 ${high.toFixed(1)} ms`;
}

async function json(system: System): Promise<void> {
  const items = Array.from({ length: 16 }, (_, id) => ({
    id,
    name: `item number ${id}`,
    price: id + 0.25,
    sold: true,
  }));
  const text = JSON.stringify({ owner: RANDOM, note: 'n'.repeat(30), items });
  await compare(
    ['SET', system, ['SET', `s:${RANDOM}`, text]],
    ['JSON.SET of 1 KB', system, ['JSON.SET', `j:${RANDOM}`, '$', text]],
  );
  await compare(
    ['GET', system, ['GET', `s:${RANDOM}`]],
    ['JSON.GET of 1 KB', system, ['JSON.GET', `j:${RANDOM}`]],
  );
}

/** Each write changes all five fields. */
async function writes(system: System, client: RespConnection): Promise<void> {
  await create(client, 'owner TAG kind TAG price NUMERIC time NUMERIC title TEXT');
  const fields = ['owner', 'kind', 'price', 'time'].flatMap((name) => [name, RANDOM]);
  const write = (prefix: string): string[] => [
    'HSET',
    prefix + RANDOM,
    ...fields,
    'title',
    `red running shoes ${RANDOM}`,
  ];
  await onNodes((plain) =>
    compare(
      ['HSET', plain, write('doc:')],
      ['HSET of five indexed fields', system, write('doc:')],
      ['HSET of a key outside the index', system, write('key:')],
    ),
  );
}

async function queries(_: System, client: RespConnection): Promise<void> {
  await create(client, 'owner TAG kind TAG time NUMERIC');
  const kinds: Record<string, (group: number) => string> = {
    'a tag': (group) => `@owner:{u${group}}`,
    'a range': (group) => `@time:[${group * HITS} (${(group + 1) * HITS}]`,
    'a common and a rare tag': (group) => `@kind:{k${group % 2}} @owner:{u${group}}`,
  };
  let loaded = 0;
  for (const documents of options.documents.split(',').map(Number)) {
    await load(client, loaded, documents, (i) => {
      const group = Math.floor(i / HITS);
      return ['HSET', `doc:${i}`, 'owner', `u${group}`, 'kind', `k${group % 2}`, 'time', `${i}`];
    });
    loaded = documents;
    for (const [title, query] of Object.entries(kinds)) {
      const times = await timesOf(client, 1000, () => [
        query(Math.floor(Math.random() * Math.floor(documents / HITS))),
      ]);
      report.row(`${HITS} of ${whole(documents)} documents by ${title}`, spread(times.slice(500)));
    }
  }
}

async function vectors({ ports, pids }: System, client: RespConnection): Promise<void> {
  const { vectors: count, dimensions } = options;
  const blob = (): string =>
    Buffer.from(new Float32Array(dimensions).map(() => Math.random() - 0.5).buffer).toString('latin1');
  await create(client, `v VECTOR HNSW 6 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE`);
  await load(client, 0, count, (i) => ['HSET', `doc:${i}`, 'v', blob()]);
  const words = (): string[] => [
    `*=>[KNN ${HITS} @v $v]`,
    'NOCONTENT',
    'PARAMS',
    '2',
    'v',
    blob(),
    'DIALECT',
    '2',
  ];
  const other = await RespConnection.open(ports[0]);
  const waits: number[] = [];
  let isOver = false;
  const read = async (): Promise<void> => {
    for (; !isOver; await pause(5)) {
      const start = performance.now();
      await other.command('GET', 'other');
      waits.push(performance.now() - start);
    }
    other.close();
  };
  const searched = timesOf(client, 31, words).finally(() => {
    isOver = true;
  });
  const [[first, ...times]] = await Promise.all([searched, read()]);
  report.row(
    `the ${HITS} nearest of ${whole(count)} vectors of ${dimensions} dimensions`,
    `${spread(times)}; the first search ${whole(first)} ms`,
  );
  report.row('a GET meanwhile', `${spread(waits)}, longest ${whole(Math.max(...waits))} ms`);
  report.row(
    'the most memory of a node',
    `${whole(Math.max(...pids.map((pid) => residentMB(pid, 'VmHWM'))))} MB`,
  );
}

type Part = (system: System, client: RespConnection) => Promise<void>;

async function onNodes(part: Part): Promise<void> {
  const system = await ringkv(3, { 'memory-limit': options.memoryLimit });
  try {
    const client = await RespConnection.open(system.ports[0]);
    await part(system, client).finally(() => client.close());
  } finally {
    await system.stop();
  }
}

const PARTS = new Map<string, Part>(Object.entries({ json, writes, queries, vectors }));
const names = options.parts.split(',');
if (!names.every((name) => PARTS.has(name))) throw new Error(`the parts are ${[...PARTS.keys()].join(', ')}`);
report.head('three nodes', 'result');
for (const name of names) await onNodes(PARTS.get(name)!);
if (!options.dry && names.length === PARTS.size) report.save('search');

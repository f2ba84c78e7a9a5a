import { Command } from 'commander';
import { leaderFirst, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { mainThreadMicros, repeatFor, untilIdle } from '../measure.js';
import { savePart, say, table } from '../report.js';
import { ringkv } from '../systems.js';

const SIZES = [3, 6];
const DIMENSIONS = 384;
const LOADED_AT_ONCE = 500;
const SECONDS = 4;
const VECTOR = `v VECTOR FLAT 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC L2`;
const CREATE = `FT.CREATE idx PREFIX 1 doc: SCHEMA title TEXT city TAG owner TAG at NUMERIC SORTABLE ${VECTOR}`;

const options = new Command('npm run bench -- searches')
  .description('What searches cost the busiest node of six with shards, beside three unsharded nodes.')
  .option('--documents <n>', 'with text, tags, a number and a vector', Number, 200_000)
  .option('--save', 'replace the section of RESULTS.md')
  .parse()
  .opts<{ documents: number; save?: true }>();

const below = (count: number): number => Math.floor(Math.random() * count);
const vector = (): string =>
  Buffer.from(Float32Array.from({ length: DIMENSIONS }, Math.random).buffer).toString('latin1');

const QUERIES: Record<string, () => string[]> = {
  'a word that a tenth have, ranked': () => `FT.SEARCH idx topic${below(10)} RETURN 1 title`.split(' '),
  'the ten newest': () => 'FT.SEARCH idx * SORTBY at DESC RETURN 1 title'.split(' '),
  'GROUPBY a tag, with AVG': () => 'FT.AGGREGATE idx * GROUPBY 1 @city REDUCE AVG 1 @at'.split(' '),
  'the ten nearest, exactly': () => [
    'FT.SEARCH',
    'idx',
    '*=>[KNN 10 @v $v]',
    'NOCONTENT',
    'DIALECT',
    '2',
    'PARAMS',
    '2',
    'v',
    vector(),
  ],
  'one match': () => `FT.SEARCH idx @owner:{u${below(options.documents)}} RETURN 1 title`.split(' '),
};

async function send(client: RespConnection, commands: readonly string[][]): Promise<void> {
  const error = (await client.pipeline(commands)).find((reply) => reply.startsWith('-'));
  if (error !== undefined) throw new Error(error);
}

async function load(client: RespConnection): Promise<void> {
  await send(client, [CREATE.split(' ')]);
  const write = (i: number): string[] => {
    const fields = { title: `topic${below(10)} word${below(1000)}`, city: `c${below(19)}`, owner: `u${i}` };
    return ['HSET', `doc:${i}`, ...Object.entries(fields).flat(), 'at', `${i}`, 'v', vector()];
  };
  for (let at = 0; at < options.documents; at += LOADED_AT_ONCE) {
    const length = Math.min(LOADED_AT_ONCE, options.documents - at);
    await send(
      client,
      Array.from({ length }, (_, i) => write(at + i)),
    );
  }
}

/** Returns a cell for each query. Clients sit at the leader of three nodes, and use all of six in turn. */
async function costsOn(size: number): Promise<string[]> {
  const ring = await ringkv(size);
  try {
    await stableRing(ring.nodes);
    const asked = size > 3 ? ring.nodes : (await leaderFirst(ring.nodes)).slice(0, 1);
    const clients = await Promise.all(asked.map(({ port }) => RespConnection.open(port)));
    await load(clients[0]);
    await untilIdle(ring);
    const cells: string[] = [];
    for (const wordsOf of Object.values(QUERIES)) {
      let runs = 0;
      const ask = (): Promise<void> => send(clients[runs++ % clients.length], [wordsOf()]);
      await ask();
      await untilIdle(ring);
      await repeatFor(SECONDS, ask);
      const [before, warming] = [ring.pids.map(mainThreadMicros), runs];
      await repeatFor(SECONDS, ask);
      const ms = ring.pids.map((pid, i) => (mainThreadMicros(pid) - before[i]) / 1000 / (runs - warming));
      cells.push(`${Math.max(...ms).toFixed(1)} (${ms.reduce((sum, one) => sum + one).toFixed(1)})`);
    }
    for (const client of clients) client.close();
    return cells;
  } finally {
    await ring.stop();
  }
}

const columns: string[][] = [];
for (const size of SIZES) columns.push(await costsOn(size));
const figures = table(
  ['ms of the busiest main thread (of all)', ...SIZES.map((size) => `${size} nodes`)],
  Object.keys(QUERIES).map((title, i) => [title, ...columns.map((cells) => cells[i])]),
);
say(figures);
if (options.save) savePart('searches', figures);

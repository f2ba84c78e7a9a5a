import { Command } from 'commander';
import { slotOf } from '../../cluster/ring/index.js';
import { leaderFirst, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import { inTurn, mainThreadMicros, repeatFor, untilIdle } from '../measure.js';
import { savePart, say, table } from '../report.js';
import { type RingSystem, ringkv } from '../systems.js';

const SIZES = [3, 6];
const DIMENSIONS = 384;
const LOADED_AT_ONCE = 500;
/** V8 has compiled a search's way after about 1,500 of them. Slow ones get there by their loops. */
const WARMING = { runs: 2500, seconds: 15 };
/** The clusters take turns of a second. */
const ROUNDS = 5;
const RECALL_QUERIES = 50;
const VECTOR = `v VECTOR HNSW 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC L2`;
const CREATE = `FT.CREATE idx PREFIX 1 doc: SCHEMA title TEXT city TAG owner TAG at NUMERIC SORTABLE ${VECTOR}`;

interface Cluster {
  readonly ring: RingSystem;
  /** A connection to each node. The leader of three nodes comes first. */
  readonly links: readonly RespConnection[];
  /** Sends the command to the leader of three nodes, or to each of six in turn. */
  ask(command: string[]): Promise<string>;
}

/** What some queries have cost each node. */
interface Turn {
  readonly runs: number;
  readonly micros: readonly number[];
  readonly busBytes: number;
}

const options = new Command('npm run bench -- searches')
  .description('What searches cost the busiest node of six with shards, beside three unsharded nodes.')
  .option('--documents <n>', 'with text, tags, a number and a vector', Number, 200_000)
  .option('--save', 'replace the section of RESULTS.md')
  .parse()
  .opts<{ documents: number; save?: true }>();

const below = (count: number): number => Math.floor(Math.random() * count);
const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
const vector = (): string =>
  Buffer.from(Float32Array.from({ length: DIMENSIONS }, Math.random).buffer).toString('latin1');
const nearest = (): string[] => [
  ...['FT.SEARCH', 'idx', '*=>[KNN 10 @v $v]'],
  ...'NOCONTENT DIALECT 2 PARAMS 2 v'.split(' '),
  vector(),
];

const QUERIES: Record<string, () => string[]> = {
  'a word that a tenth have, ranked': () => `FT.SEARCH idx topic${below(10)} RETURN 1 title`.split(' '),
  'the ten newest': () => 'FT.SEARCH idx * SORTBY at DESC RETURN 1 title'.split(' '),
  'GROUPBY a tag, with AVG': () => 'FT.AGGREGATE idx * GROUPBY 1 @city REDUCE AVG 1 @at'.split(' '),
  'the ten nearest, exactly': nearest,
  'one match': () => `FT.SEARCH idx @owner:{u${below(options.documents)}} RETURN 1 title`.split(' '),
};

async function send(link: RespConnection, commands: readonly string[][]): Promise<string> {
  const replies = await link.pipeline(commands);
  const error = replies.find((reply) => reply.startsWith('-'));
  if (error !== undefined) throw new Error(error);
  return replies[0];
}

async function clusterOf(ring: RingSystem): Promise<Cluster> {
  await stableRing(ring.nodes);
  const hasShards = ring.nodes.length > 3;
  const nodes = hasShards ? ring.nodes : await leaderFirst(ring.nodes);
  const links = await Promise.all(nodes.map(({ port }) => RespConnection.open(port)));
  let runs = 0;
  return { ring, links, ask: (command) => send(links[hasShards ? runs++ % links.length : 0], [command]) };
}

/** Gives all clusters the same documents. */
async function load(clusters: readonly Cluster[]): Promise<void> {
  const toAll = (commands: string[][]) => Promise.all(clusters.map(({ links }) => send(links[0], commands)));
  const write = (i: number): string[] => {
    const fields = { title: `topic${below(10)} word${below(1000)}`, city: `c${below(19)}`, owner: `u${i}` };
    return ['HSET', `doc:${i}`, ...Object.entries(fields).flat(), 'at', `${i}`, 'v', vector()];
  };
  await toAll([CREATE.split(' ')]);
  // A pipeline for one shard is quicker than one across shards.
  const slots = Array.from({ length: options.documents }, (_, i) => slotOf(`doc:${i}`));
  const numbers = [...slots.keys()].sort((a, b) => slots[a] - slots[b]);
  while (numbers.length > 0) await toAll(numbers.splice(0, LOADED_AT_ONCE).map(write));
}

async function busBytesOf({ links }: Cluster): Promise<number> {
  const infos = await Promise.all(links.map((link) => link.command('INFO', 'stats')));
  return sum(infos.map((info) => Number(/total_net_repl_output_bytes:(\d+)/.exec(info)![1])));
}

async function turnOf(cluster: Cluster, wordsOf: () => string[]): Promise<Turn> {
  const { pids } = cluster.ring;
  const [bytes, before] = [await busBytesOf(cluster), pids.map(mainThreadMicros)];
  const runs = await repeatFor(1, () => cluster.ask(wordsOf()));
  const micros = pids.map((pid, i) => mainThreadMicros(pid) - before[i]);
  return { runs, micros, busBytes: (await busBytesOf(cluster)) - bytes };
}

/** Returns the times of each cluster, and the bytes of the last. */
async function rowOf(clusters: readonly Cluster[], wordsOf: () => string[]): Promise<string[]> {
  for (const { ask, ring } of clusters) {
    await ask(wordsOf());
    await untilIdle(ring);
    const endMs = performance.now() + 1000 * WARMING.seconds;
    for (let i = 0; i < WARMING.runs && performance.now() < endMs; i++) await ask(wordsOf());
  }
  const all = await inTurn(clusters, ROUNDS, (cluster) => turnOf(cluster, wordsOf));
  const perQuery = (turns: readonly Turn[], figureOf: (turn: Turn) => number): number =>
    sum(turns.map(figureOf)) / 1000 / sum(turns.map(({ runs }) => runs));
  const times = all.map((turns) => {
    const ms = turns[0].micros.map((_, node) => perQuery(turns, ({ micros }) => micros[node]));
    return `${Math.max(...ms).toFixed(2)} (${sum(ms).toFixed(1)})`;
  });
  return [...times, perQuery(all.at(-1)!, ({ busBytes }) => busBytes).toFixed(1)];
}

function makeExact({ ask }: Cluster, isExact: boolean): Promise<string> {
  return ask(['CONFIG', 'SET', 'search-exact-vectors', isExact ? 'yes' : 'no']);
}

/** Returns the share of the true nearest that each cluster finds. All must agree on the true ones. */
async function recallsOf(clusters: readonly Cluster[]): Promise<string[]> {
  const queries = Array.from({ length: RECALL_QUERIES }, nearest);
  const keysFrom = async (cluster: Cluster, isExact: boolean): Promise<string[]> => {
    await makeExact(cluster, isExact);
    const found: string[] = [];
    for (const [i, query] of queries.entries())
      found.push(...(parseReply(await cluster.ask(query)) as string[]).slice(1).map((key) => `${i} ${key}`));
    return found;
  };
  const truth = await keysFrom(clusters[0], true);
  const recalls: string[] = [];
  for (const cluster of clusters) {
    if (String(await keysFrom(cluster, true)) !== String(truth)) throw new Error('exact searches differ');
    // The first searches make the signs, and are still exact in part.
    await keysFrom(cluster, false);
    const found = new Set(await keysFrom(cluster, false));
    recalls.push((truth.filter((key) => found.has(key)).length / truth.length).toFixed(3));
  }
  return recalls;
}

const rings: RingSystem[] = [];
const clusters: Cluster[] = [];
try {
  for (const size of SIZES) rings.push(await ringkv(size));
  for (const ring of rings) clusters.push(await clusterOf(ring));
  await load(clusters);
  say(`${options.documents} documents are loaded`);
  for (const cluster of clusters) await makeExact(cluster, true);
  const rows: string[][] = [];
  for (const [title, wordsOf] of Object.entries(QUERIES)) {
    rows.push([title, ...(await rowOf(clusters, wordsOf))]);
    say(rows.at(-1)!.join('  '));
  }
  rows.push(['recall of the ten nearest, approximately', ...(await recallsOf(clusters)), '']);
  const sizes = SIZES.map((size) => `${size} nodes`);
  const figures = table(['ms of the busiest main thread (of all)', ...sizes, 'KB between the six'], rows);
  say(figures);
  if (options.save) savePart('searches', figures);
} finally {
  for (const { links } of clusters) for (const link of links) link.close();
  for (const ring of rings) await ring.stop();
}

import { parseArgs } from 'node:util';
import { say } from '../report.js';
import { EVERYSEC } from '../systems.js';
import { capNodes } from './cap.js';
import { Cells, PEER } from './cells.js';
import { importing, random, refill, rename, stream } from './collections.js';
import { DataSets } from './data-sets.js';
import type { Part, Trial } from './part.js';
import { kvrocksStore, LIMIT_BYTES, ringStore, type Store } from './stores.js';
import { strings } from './strings.js';

const HELP = `npm run bench -- paged [--cgroup DIR] [--only PART,...] [--scale 1] [--seconds 4] [--nodes 1,3] [--build ../other]
Long strings and large collections with memory-limit 512mb. Each cell also has another client's slowest GET, and the largest peak of a process.
KVROCKS=/path/to/kvrocks adds Kvrocks, and --build another built checkout. --cgroup names a control group below which each node is capped at its
limit. --scale multiplies all sizes, and --seconds is the length of each load. A run ends after 12 minutes, times any larger scale.
Figures are of single runs. Three nodes are unsharded, and bytes sent are those between them. Kvrocks has a
block cache of 256 MB and no cap. The data of the part random takes ten times a node's cache.
The parts:
  strings  SET, GET, BITCOUNT, backup and repair of 100 MB, and commands on a few of its bytes beside the same on 1 KB
  import   ringkv import of a sorted set of 150,000
  stream   XADD in pipelines
  random   GET, HGET, HSET, ZSCORE and ZADD over strings, ten hashes and a sorted set, with 1,000,000 elements of each kind
  rename   of that sorted set
  refill   of an emptied node with that data`;

/** The parts of one line share their servers and data. */
const PARTS: readonly Record<string, Part>[] = [
  { strings },
  { import: importing, stream },
  { random, rename, refill },
];
const NAMES = PARTS.flatMap(Object.keys);
/** The last servers still have to stop within the 12 minutes. */
const RUN_MS = 700_000;
const CELL_MS = 80_000;

interface Column {
  readonly name: string;
  open(): Promise<Store>;
}

const { values: options } = parseArgs({
  options: {
    cgroup: { type: 'string' },
    only: { type: 'string', default: NAMES.join() },
    scale: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '4' },
    nodes: { type: 'string', default: '1,3' },
    build: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
const [scale, seconds] = [Number(options.scale), Number(options.seconds)];

if (options.help) say(HELP);
else {
  const uncap = options.cgroup === undefined ? undefined : capNodes(options.cgroup, LIMIT_BYTES);
  await main(options.only.split(',')).finally(uncap);
}

async function main(wanted: readonly string[]): Promise<void> {
  const unknown = wanted.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new Error(`there is no part ${unknown}: see --help`);
  if (!(scale > 0 && seconds > 0)) throw new Error('--scale and --seconds must be numbers above 0');
  const { KVROCKS: kvrocks } = process.env;
  const ours = columnsOf(options.nodes.split(',').filter(Boolean).map(Number));
  const peers = kvrocks === undefined ? [] : [{ name: PEER, open: () => kvrocksStore(kvrocks) }];
  if (kvrocks === undefined) say('Kvrocks is left out: KVROCKS does not name its program.');
  const stretch = Math.max(1, scale);
  const cells = new Cells(CELL_MS * stretch, performance.now() + RUN_MS * stretch);
  for (const group of PARTS) {
    const parts = Object.entries(group).filter(([name]) => wanted.includes(name));
    // Kvrocks goes first, so that each rate of ours can be printed with its share.
    if (parts.length > 0) for (const column of [...peers, ...ours]) await runParts(parts, column, cells);
  }
  const figures = cells.table([...ours, ...peers].map(({ name }) => name));
  say(`\n${figures}`);
}

function columnsOf(counts: readonly number[]): Column[] {
  const { build } = options;
  return counts.flatMap((nodes) => {
    const name = nodes === 1 ? 'one node' : `${nodes} nodes`;
    const other = { name: `${name} of ${build}`, open: () => ringStore(nodes, build) };
    // Kvrocks does not sync.
    const unsynced = { name: `${name}, everysec`, open: () => ringStore(nodes, '.', EVERYSEC) };
    return [
      { name, open: () => ringStore(nodes) },
      ...(nodes === 1 ? [unsynced] : []),
      ...(build === undefined ? [] : [other]),
    ];
  });
}

async function runParts(
  parts: readonly [string, Part][],
  { name, open }: Column,
  cells: Cells,
): Promise<void> {
  let store: Store | undefined;
  try {
    if (cells.isTimeUp) throw new Error('the run has had its time');
    store = await open();
    const [port] = store.ports;
    const cell: Trial['cell'] = (row, measure) => cells.measure(row, name, store!, measure);
    const trial = { store, port, scale, seconds, data: new DataSets(port, scale), cell };
    for (const [, part] of parts) await part(trial);
  } catch (error) {
    cells.fail(parts.map(([part]) => part).join(', '), name, error as Error);
  } finally {
    await store?.stop();
  }
}

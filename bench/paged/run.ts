import { parseArgs } from 'node:util';
import { say, table } from '../report.js';
import { beside, move, start, string } from './bulk.js';
import { capNodes } from './cap.js';
import { cold } from './cold.js';
import { refill, repair } from './healing.js';
import type { Part } from './part.js';
import { cached, rates } from './rates.js';
import { kvrocksStore, LIMIT_BYTES, ringStore, type Store } from './stores.js';

const HELP = `npm run bench -- paged [--size 10000000] [--nodes 1,3] [--only PART,...] [--seconds 10] [--build ../other] [--cgroup DIR]
Large collections with memory-limit 512mb, and the peak resident size of each process. KVROCKS=/path/to/kvrocks adds Kvrocks, and --build
another built checkout. --cgroup names a control group below which each node is capped at its limit.
All parts together take hours. It only prints. The parts:
  cold    one collection of each type with SIZE elements: filled, the first commands after a start, trimmed, deleted
  rates   random commands of 50 clients over 200 collections of SIZE/100: rate (share of GET or SET), processor time of each
  cached  the same over 2 collections of SIZE/200
  beside  commands on all of SIZE/10 elements, and the slowest GET of another client
  string  a value of 10 * SIZE bytes
  start   DBSIZE and INFO keyspace with SIZE keys after a clean stop
  move    ringkv import of a Redis with a sorted set of SIZE/2 members, then ZRANK
  repair  of 100 members of a sorted set of SIZE
  refill  of an empty node with that set, and a node that joins`;

const PARTS: Record<string, Part> = { cold, rates, cached, beside, string, start, move, repair, refill };
const SHOWN_ERROR = 200;

interface Column {
  readonly name: string;
  /** 0: it is not RingKV. */
  readonly nodes: number;
  open(): Promise<Store>;
}

const { values: options } = parseArgs({
  options: {
    size: { type: 'string', default: '10000000' },
    nodes: { type: 'string', default: '1,3' },
    only: { type: 'string', default: Object.keys(PARTS).join() },
    seconds: { type: 'string', default: '10' },
    build: { type: 'string' },
    cgroup: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

/** By the names of rows, then of columns. */
const cells = new Map<string, Record<string, string>>();

if (options.help) say(HELP);
else {
  const uncap = options.cgroup === undefined ? undefined : capNodes(options.cgroup, LIMIT_BYTES);
  await main(options.only.split(',')).finally(uncap);
}

async function main(parts: readonly string[]): Promise<void> {
  const unknown = parts.find((name) => !Object.hasOwn(PARTS, name));
  if (unknown !== undefined) throw new Error(`there is no part ${unknown}: see --help`);
  const columns = columnsOf(options.nodes.split(',').filter(Boolean).map(Number));
  for (const name of parts) {
    const leastNodes = { RingKV: 1, 'a cluster': 3, any: 0 }[PARTS[name].needs ?? 'any'];
    const peaks = `peak MB, \`${name}\``;
    for (const column of columns) if (column.nodes >= leastNodes) await runPart(PARTS[name], column, peaks);
    moveToEnd(peaks);
  }
  const names = columns.map(({ name }) => name);
  const rows = [...cells].map(([row, figures]) => [row, ...names.map((name) => figures[name] ?? '')]);
  say(`\n${table(['work', ...names], rows)}`);
}

function columnsOf(counts: readonly number[]): Column[] {
  const { KVROCKS: kvrocks } = process.env;
  const { build } = options;
  const columns: Column[] = counts.flatMap((nodes) => {
    const name = nodes === 1 ? 'one node' : `${nodes} nodes`;
    const other = { name: `${name} of ${build}`, nodes, open: () => ringStore(nodes, build) };
    return [{ name, nodes, open: () => ringStore(nodes) }, ...(build === undefined ? [] : [other])];
  });
  if (kvrocks === undefined) say('Kvrocks is left out: KVROCKS does not name its program.');
  else columns.push({ name: 'Kvrocks', nodes: 0, open: () => kvrocksStore(kvrocks) });
  return columns;
}

async function runPart(part: Part, column: Column, peaks: string): Promise<void> {
  const note = (row: string, figure: string): void => {
    cells.set(row, { ...cells.get(row), [column.name]: figure });
    say(`${column.name}: ${row}: ${figure}`);
  };
  const failure = ({ message }: Error): string => {
    if (column.nodes > 0) process.exitCode = 1;
    return `failed: ${message
      .slice(0, SHOWN_ERROR)
      .replace(/[^ -{]+/g, ' ')
      .trim()}`;
  };
  const cell = async (row: string, figure: () => Promise<string>): Promise<void> =>
    note(row, await figure().catch(failure));
  const store = await column.open();
  try {
    const [size, seconds] = [Number(options.size), Number(options.seconds)];
    const failed = await part.run({ store, port: store.ports[0], size, seconds, cell }).catch(failure);
    store.peaks.note(store.processes());
    note(peaks, `${store.peaks}${failed === undefined ? '' : `; ${failed}`}`);
  } finally {
    await store.stop();
  }
}

/** Behind the rows that only later columns have. */
function moveToEnd(row: string): void {
  const figures = cells.get(row);
  cells.delete(row);
  if (figures !== undefined) cells.set(row, figures);
}

// What queues cost on one node and on three, also with many jobs waiting. Each measurement has a time limit;
// one that fails is NaN.
import { LIMITER } from './loads.js';
import { inTurn, median, within } from './measure.js';
import { addJobs, doJobs } from './queue-rate.js';
import { say, table, whole } from './report.js';
import { type RingSystem, ringkv } from './systems.js';

export interface Sizes {
  readonly repeat: number;
  /** Of all numbers of jobs. */
  readonly scale: number;
}

interface QueueFigures {
  /** Jobs a second. */
  readonly added: number;
  readonly done: number;
  /** That all nodes have sent each other, for a job. */
  readonly bytes: number;
}

const JOBS = 2000;
const WAITING = 100_000;
const PIPELINED = 1000;
const LIMIT_MS = 15_000;
const FILL_LIMIT_MS = 60_000;

/** Starts the servers, measures, and resolves with the tables. */
export async function measureSteps(sizes: Sizes): Promise<string> {
  const systems: RingSystem[] = [];
  try {
    systems.push(await ringkv(1));
    systems.push({ ...(await ringkv(3)), name: 'unsharded' });
    systems.push({ ...(await ringkv(3, { sharding: 'dynamo' })), name: 'Dynamo mode' });
    const rounds = await orElse(Number.NaN, pipelinedRounds(systems[1]));
    const pipelined = `${whole(PIPELINED)} scripts pipelined on one connection, unsharded, take ${whole(rounds)} rounds.`;
    return [await queues(systems, sizes), pipelined].join('\n\n');
  } finally {
    for (const system of systems) await system.stop();
  }
}

async function queues(systems: readonly RingSystem[], { repeat, scale }: Sizes): Promise<string> {
  const [jobs, waiting] = [JOBS, WAITING].map((count) => Math.ceil(count * scale));
  let made = 0;
  const nameOn = ({ name }: RingSystem): string =>
    name === 'Dynamo mode' ? `{mail${made++}}` : `mail${made++}`;
  // The first round compiles the code.
  const runs = await inTurn(systems, repeat + 1, (system) => queueFigures(system, nameOn(system), jobs));
  const short = runs.map(([, ...all]) => ({
    added: middle(all, 'added'),
    done: middle(all, 'done'),
    bytes: middle(all, 'bytes'),
  }));
  const rowOf = (title: string, { added, done, bytes }: QueueFigures): string[] => [
    title,
    whole(added),
    whole(done),
    (bytes / 1000).toFixed(1),
  ];
  const rows = systems.map(({ name }, i) => rowOf(name, short[i]));
  for (const cluster of systems.slice(1)) {
    const name = nameOn(cluster);
    const filled = await orElse(
      0,
      addJobs(cluster, name, waiting, FILL_LIMIT_MS).then((added) => added.jobs),
    );
    const long = await queueFigures(cluster, name, jobs);
    rows.push(rowOf(`${cluster.name}, ${whole(filled)} waiting`, long));
  }
  return table(['BullMQ', 'added/s', 'done/s', 'KB on the bus for a job'], rows);
}

async function queueFigures(system: RingSystem, name: string, jobs: number): Promise<QueueFigures> {
  const sent = (): Promise<number> => sumOfNodes(system, 'bus_bytes_out');
  const run = async (): Promise<QueueFigures> => {
    const before = await sent();
    const added = await addJobs(system, name, jobs, LIMIT_MS);
    const between = await sent();
    const done = await doJobs(system, name, added.jobs, LIMIT_MS);
    const bytes = (between - before) / added.jobs + ((await sent()) - between) / done.jobs;
    return { added: added.rate, done: done.rate, bytes };
  };
  const figures = await orElse({ added: Number.NaN, done: Number.NaN, bytes: Number.NaN }, run());
  say(
    `${'BullMQ'.padEnd(32)} ${system.name.padEnd(10)} ${whole(figures.added)} added/s ${whole(figures.done)} done/s`,
  );
  return figures;
}

/**
 * The most that it takes through any node. A round is a question or a proposal to each of the other replicas.
 */
async function pipelinedRounds(cluster: RingSystem): Promise<number> {
  const messages = async (): Promise<number> =>
    (await sumOfNodes(cluster, 'registers_asks')) + (await sumOfNodes(cluster, 'registers_proposals'));
  let most = 0;
  for (const node of cluster.nodes) {
    const scripts = Array.from({ length: PIPELINED }, (_, i) => [
      'EVAL',
      LIMITER,
      '1',
      `piped:${node.port}:${i}`,
    ]);
    const [connection, before] = [await node.connect(), await messages()];
    const replies = await within(LIMIT_MS, connection.pipeline(scripts)).finally(() => connection.close());
    const wrong = replies === undefined ? 'no reply in time' : replies.find((reply) => reply !== ':1\r\n');
    if (wrong !== undefined) throw new Error(`pipelined scripts: ${wrong}`);
    most = Math.max(most, ((await messages()) - before) / (cluster.nodes.length - 1));
  }
  return most;
}

async function sumOfNodes({ nodes }: RingSystem, figure: string): Promise<number> {
  let sum = 0;
  for (const node of nodes) {
    const connection = await node.connect();
    sum += (await within(LIMIT_MS, connection.figure(figure, 'ringkv'))) ?? Number.NaN;
    connection.close();
  }
  return sum;
}

function orElse<Result>(failed: Result, measurement: Promise<Result>): Promise<Result> {
  return measurement.catch(({ message }: Error) => {
    say(`failed: ${message.trim()}`);
    return failed;
  });
}

/** The median; NaN if a run has failed. */
function middle<Field extends string>(
  runs: readonly Readonly<Record<Field, number>>[],
  field: Field,
): number {
  const values = runs.map((run) => run[field]);
  return values.some(Number.isNaN) ? Number.NaN : median(values);
}

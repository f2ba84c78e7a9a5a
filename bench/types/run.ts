// `npm run bench -- types`: time series, sketches and arrays, by the processor time of all nodes. Each part
// has new nodes, and its clients sit at the leader.
import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { leaderFirst } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { compactedBytes } from '../../compat-tests/harness/damage.js';
import { settles, until } from '../../compat-tests/harness/waiting.js';
import {
  CLIENTS,
  cpuSeconds,
  inTurn,
  median,
  processorMs,
  repeatFor,
  residentMB,
  untilIdle,
} from '../measure.js';
import { Report, whole } from '../report.js';
import { type RingSystem, ringkv } from '../systems.js';

const START_MS = Date.UTC(2024, 0);
const STEP_MS = 10_000;
const HOUR_MS = 3_600_000;
const SAMPLES_AT_ONCE = 1000;
const COMMANDS_AT_ONCE = 200;
/** The samples of a short series, and the fields of a small hash. */
const FEW = 10;
/** The samples of each series that the averages of many series read. */
const SHORT = 100;
/** Until then, compiling weighs on the processor time of a write. */
const WARM_UP_ROUNDS = 2;
/** Each probe of a refill starts a process. */
const PROBE_PAUSE_MS = 1000;

const options = new Command('npm run bench -- types')
  .option('--parts <list>', 'what to measure', 'short,long,ranges,labels,memory,disk,sketches,arrays,refill')
  .option('--scale <n>', 'multiplies the numbers of samples, series and elements, such as 0.01', Number, 1)
  .option('--sketches <pattern>', 'the sketches whose commands match, such as "TOPK|CF"', '.')
  .option('--rounds <n>', 'of each row', Number, 3)
  .option('--seconds <n>', 'of a round', Number, 2)
  .option('--nodes <n>', 'of each part', Number, 3)
  .option('--save', 'write the table into RESULTS.md')
  .parse()
  .opts<
    Record<'parts' | 'sketches', string> &
      Record<'scale' | 'rounds' | 'seconds' | 'nodes', number> & { save?: true }
  >();
const report = new Report();

type Words = readonly (string | number)[];
type Sample = readonly [key: string, time: number, value: number | string];
type Reading = (sample: number) => number | string;

interface Bench {
  readonly system: RingSystem;
  readonly port: number;
  readonly client: RespConnection;
}

const scaled = (count: number): number => Math.max(FEW, Math.round(count * options.scale));
const timeOf = (sample: number): number => START_MS + sample * STEP_MS;
/** A reading with two decimals that jumps at random. */
const gauge = (): string => (50 + 20 * Math.random()).toFixed(2);

async function send(client: RespConnection, ...commands: readonly Words[]): Promise<string> {
  const replies = await client.pipeline(commands.map((words) => words.map(String)));
  const failed = replies.find((reply) => /^-/m.test(reply));
  if (failed !== undefined) throw new Error(`${commands[0][0]} failed: ${/^-.*/m.exec(failed)}`);
  return replies.at(-1)!;
}

async function sendAll({ client }: Bench, count: number, command: (i: number) => Words): Promise<void> {
  for (let at = 0; at < count; at += COMMANDS_AT_ONCE)
    await send(
      client,
      ...Array.from({ length: Math.min(COMMANDS_AT_ONCE, count - at) }, (_, i) => command(at + i)),
    );
}

/** Each command is built while the nodes work on the one before. */
async function addSamples({ client }: Bench, samples: Iterable<Sample>): Promise<void> {
  let words: string[] = [];
  let sent: Promise<unknown> | undefined;
  for (const [key, time, value] of samples) {
    if (words.push(key, String(time), String(value)) < 3 * SAMPLES_AT_ONCE) continue;
    await sent;
    sent = send(client, ['TS.MADD', ...words]);
    words = [];
  }
  await sent;
  if (words.length > 0) await send(client, ['TS.MADD', ...words]);
}

function* inRuns(series: number, each: number, value: Reading): Iterable<Sample> {
  for (let from = 0; from < each; from += SHORT)
    for (let one = 0; one < series; one++)
      for (let sample = from; sample < Math.min(from + SHORT, each); sample++)
        yield [`s:${one}`, timeOf(sample), value(sample)];
}

/** Makes the series `s:0` and so on, in ten groups, and fills them in turn with runs of `SHORT` samples. */
async function fill(bench: Bench, series: number, each: number, value: Reading = gauge): Promise<void> {
  await sendAll(bench, series, (i) =>
    `TS.CREATE s:${i} LABELS kind any group ${i % 10} host ${i}`.split(' '),
  );
  await addSamples(bench, inRuns(series, each, value));
}

/** Returns the processor time of all nodes for one request, in µs. Each client waits for its reply. */
async function play({ system, port }: Bench, clients: number, request: () => Words): Promise<number> {
  const connections = await Promise.all(Array.from({ length: clients }, () => RespConnection.open(port)));
  const before = cpuSeconds(system.pids);
  const counts = await Promise.all(
    connections.map((one) =>
      repeatFor(options.seconds, () => send(one, request())).finally(() => one.close()),
    ),
  );
  return (1e6 * (cpuSeconds(system.pids) - before)) / counts.reduce((sum, count) => sum + count);
}

/** Describes the rate of each write as a share of the first one's. */
async function shares(bench: Bench, writes: readonly ((i: number) => Words)[]): Promise<string> {
  await untilIdle(bench.system);
  const requests = writes.map((write) => {
    let sent = 0;
    return () => write(sent++);
  });
  const rounds = await inTurn(requests, WARM_UP_ROUNDS + options.rounds, (request) =>
    play(bench, CLIENTS, request),
  );
  const [base, ...others] = rounds.map((micros) => micros.slice(WARM_UP_ROUNDS));
  const parts = others.map((micros, i) => {
    const share = median(micros.map((one, round) => base[round] / one));
    return `${writes[i + 1](0)[0]} ${share.toFixed(2)} (${whole(median(micros))})`;
  });
  return `${parts.join(', ')} of ${whole(median(base))} µs`;
}

/** Describes the processor time of a query whose reply must have this many rows. */
async function query(bench: Bench, rows: number, request: () => Words): Promise<string> {
  await untilIdle(bench.system);
  const reply = await send(bench.client, request());
  if (!reply.startsWith(`*${rows}\r`)) throw new Error(`${request()[0]} gave ${reply.slice(0, 100)}`);
  const [micros] = await inTurn([request], options.rounds, (one) => play(bench, 1, one));
  return `${(median(micros) / 1000).toFixed(1)} ms`;
}

/** The writes spread over so many series that these stay short. */
async function short(bench: Bench): Promise<void> {
  const keys = scaled(20_000);
  await fill(bench, keys, FEW);
  const fields = Array.from({ length: FEW }, (_, i) => [`f${i}`, gauge()]).flat();
  await sendAll(bench, keys, (i) => ['HSET', `h:${i}`, ...fields]);
  const result = await shares(bench, [
    (i) => ['HSET', `h:${i % keys}`, `f${Math.floor(i / keys) % FEW}`, gauge()],
    (i) => ['TS.ADD', `s:${i % keys}`, timeOf(FEW + i), gauge()],
  ]);
  report.row(`series of ${FEW} samples, beside HSET on small hashes`, result);
}

async function long(bench: Bench): Promise<void> {
  const [samples, fields] = [scaled(10_000_000), scaled(100_000)];
  await fill(bench, 1, samples);
  await sendAll(bench, fields, (i) => ['HSET', 'h', timeOf(i), gauge()]);
  const result = await shares(bench, [
    (i) => ['HSET', 'h', timeOf(fields + i), gauge()],
    (i) => ['TS.ADD', 's:0', timeOf(samples + i), gauge()],
  ]);
  report.row(`a series of ${whole(samples)}, beside HSET on a large hash`, result);
}

async function ranges(bench: Bench): Promise<void> {
  const samples = scaled(100_000);
  await fill(bench, 1, samples);
  const all = ['TS.RANGE', 's:0', '-', '+'];
  const hours = Math.ceil((samples * STEP_MS) / HOUR_MS);
  const hourly = await query(bench, hours, () => [...all, 'AGGREGATION', 'avg', HOUR_MS]);
  const raw = await query(bench, samples, () => all);
  report.row(`${whole(samples)} samples: hourly averages; all, raw`, `${hourly}; ${raw}`);
}

function averagesOfATenth(bench: Bench, series: number): Promise<string> {
  let group = 0;
  const words = ['TS.MRANGE', '-', '+', 'AGGREGATION', 'avg', HOUR_MS, 'FILTER'];
  return query(bench, Math.ceil(series / 10), () => [...words, `group=${group++ % 10}`]);
}

async function labels(bench: Bench): Promise<void> {
  const series = scaled(10_000);
  await fill(bench, series, SHORT);
  const title = `hourly averages of a tenth of ${whole(series)} series of ${SHORT} samples`;
  report.row(title, await averagesOfATenth(bench, series));
}

/** Counts the samples of all series in one query. */
async function expectSamples({ client }: Bench, due: number): Promise<void> {
  const query = `TS.MRANGE - + AGGREGATION count ${HOUR_MS * 1e6} FILTER kind=any GROUPBY kind REDUCE sum`;
  const found = Number((await send(client, query.split(' '))).split('\r\n').at(-2)!.slice(1));
  if (found !== due) throw new Error(`the series have ${found} samples instead of ${due}`);
}

async function memory(bench: Bench): Promise<void> {
  const [series, each] = [scaled(10_000), 2000];
  const { pids } = bench.system;
  const loadMs = await processorMs(bench.system, () => fill(bench, series, each));
  const averages = await averagesOfATenth(bench, series);
  const countMs = await processorMs(bench.system, () => expectSamples(bench, series * each));
  const most = Math.max(...pids.map((pid) => residentMB(pid, 'VmHWM')));
  report.row(
    `the same with ${whole(each)} samples each, and \`memory-limit 512mb\``,
    `${averages}; at most ${whole(most)} MB in a node`,
  );
  report.row(
    `loading these ${whole(series * each)} samples; counting them all`,
    `${((1000 * loadMs) / (series * each)).toFixed(1)} µs a sample; ${whole(countMs)} ms`,
  );
}

/** Returns the bytes for one sample in the tables of the stopped leader, after a compaction. */
async function bytesOnDisk(value: Reading): Promise<string> {
  const [series, each] = [FEW, scaled(200_000)];
  return onNodes({}, async (bench) => {
    await fill(bench, series, each, value);
    // A follower might lack the latest samples.
    const { process, dir } = bench.system.nodes.find(({ port }) => port === bench.port)!;
    await untilIdle(bench.system);
    await process.stop('SIGTERM');
    return ((await compactedBytes(dir)) / (series * each)).toFixed(1);
  });
}

async function disk(): Promise<void> {
  const counter = await bytesOnDisk((sample) => 10 * sample + Math.floor(10 * Math.random()));
  report.row(
    'bytes on disk for a sample: of a counter; of a noisy gauge',
    `${counter}; ${await bytesOnDisk(gauge)}`,
  );
}

/** Each command creates a sketch of a common size, and is followed by the add to it. */
const SKETCHES: readonly (readonly [create: string, add: (i: number) => Words])[] = [
  ['BF.RESERVE bf 0.01 1000000', (i) => ['BF.ADD', 'bf', `item:${i}`]],
  ['CF.RESERVE cf 1000000', (i) => ['CF.ADD', 'cf', `item:${i}`]],
  ['CMS.INITBYPROB cms 0.001 0.01', (i) => ['CMS.INCRBY', 'cms', `item:${i}`, 1]],
  // A few items are frequent, and most are rare.
  [
    'TOPK.RESERVE topk 50 2000 7 0.925',
    () => ['TOPK.ADD', 'topk', `item:${Math.floor(1e6 ** Math.random())}`],
  ],
  ['TDIGEST.CREATE tdigest', () => ['TDIGEST.ADD', 'tdigest', gauge()]],
];

async function sketches(bench: Bench): Promise<void> {
  const only = new RegExp(options.sketches, 'i');
  const chosen = SKETCHES.filter(([create], i) => i === 0 || only.test(create));
  await send(bench.client, ...chosen.map(([create]) => create.split(' ')));
  const adds = chosen.map(([, add]) => add);
  report.row('beside BF.ADD', await shares(bench, adds));
}

/** The values count up, so that a sum shows a lost or repeated one. */
async function fillArray({ client }: Bench, count: number): Promise<void> {
  for (let at = 0; at < count; at += SAMPLES_AT_ONCE) {
    const values = Array.from({ length: Math.min(SAMPLES_AT_ONCE, count - at) }, (_, i) => at + i);
    await send(client, ['ARINSERT', 'array', ...values]);
  }
}

async function arrays(bench: Bench): Promise<void> {
  const [keys, size] = [scaled(20_000), scaled(100_000)];
  const places = Array.from({ length: FEW }, (_, i) => [i, gauge()]).flat();
  await sendAll(bench, keys, (i) => ['HSET', `h:${i}`, ...places]);
  await sendAll(bench, keys, (i) => ['ARMSET', `a:${i}`, ...places]);
  const place = (i: number): number => Math.floor(i / keys) % FEW;
  const small = await shares(bench, [
    (i) => ['HSET', `h:${i % keys}`, place(i), gauge()],
    (i) => ['ARSET', `a:${i % keys}`, place(i), gauge()],
  ]);
  report.row(`arrays of ${FEW} elements, beside HSET on such hashes`, small);
  await fillArray(bench, size);
  await sendAll(bench, size, (i) => ['HSET', 'hash', i, i]);
  const anywhere = (): number => Math.floor(Math.random() * size);
  const large = await shares(bench, [
    () => ['HSET', 'hash', anywhere(), gauge()],
    () => ['ARSET', 'array', anywhere(), gauge()],
  ]);
  report.row(`an array of ${whole(size)}, beside HSET on such a hash`, large);
}

/** Kills the leader and refills it. Then the others die, so that it must read the array from its own disk. */
async function refill(bench: Bench): Promise<void> {
  const count = scaled(10_000_000);
  const peaks: number[] = [];
  const notePeaks = (nodes: RingSystem['nodes']): number =>
    peaks.push(...nodes.map(({ process }) => residentMB(process.pid, 'VmHWM')));
  const expectAll = async (port: number, level: string): Promise<void> => {
    const sum = await RespConnection.once(port, `KV.AT ${level} AROP array 0 ${count} SUM`.split(' '));
    if (!sum.endsWith(`\n${(count * (count + 1)) / 2}\r\n`)) throw new Error(`the array adds up to ${sum}`);
  };
  const loadMs = await processorMs(bench.system, () => fillArray(bench, count));
  const [leader, second, third] = await leaderFirst(bench.system.nodes);
  notePeaks([leader]);
  await leader.process.stop('SIGKILL');
  const killedAt = performance.now();
  await until(async () => !(await second.command('ARSET', 'array', `${count}`, `${count}`)).startsWith('-'));
  const failoverMs = performance.now() - killedAt;
  await expectAll(second.port, 'QUORUM');
  rmSync(leader.dir, { recursive: true });
  const emptiedAt = performance.now();
  await leader.start();
  // The node starts again once it has copied the files, so no connection could wait for it.
  await settles(() => pause(PROBE_PAUSE_MS).then(() => leader.isReady()), Boolean, HOUR_MS);
  const refillMs = performance.now() - emptiedAt;
  notePeaks([second, third]);
  await Promise.all([second, third].map(({ process }) => process.stop('SIGKILL')));
  await expectAll(leader.port, 'ONE');
  notePeaks([leader]);
  report.row(
    `an array of ${whole(count)} with \`memory-limit 512mb\`: loading; a failover; a refill`,
    `${((1000 * loadMs) / count).toFixed(1)} µs an element; ${whole(failoverMs)} ms; ${whole(refillMs / 1000)} s; at most ${whole(Math.max(...peaks))} MB in a node`,
  );
}

async function onNodes<Result>(
  settings: Record<string, string>,
  part: (bench: Bench) => Promise<Result>,
): Promise<Result> {
  const system = await ringkv(options.nodes, settings);
  try {
    const [{ port }] = options.nodes === 1 ? system.nodes : await leaderFirst(system.nodes);
    const client = await RespConnection.open(port);
    return await part({ system, port, client }).finally(() => client.close());
  } finally {
    await system.stop();
  }
}

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  short: () => onNodes({}, short),
  long: () => onNodes({}, long),
  ranges: () => onNodes({}, ranges),
  labels: () => onNodes({}, labels),
  memory: () => onNodes({ 'memory-limit': '512mb' }, memory),
  disk,
  sketches: () => onNodes({}, sketches),
  arrays: () => onNodes({}, arrays),
  refill: () => onNodes({ 'memory-limit': '512mb' }, refill),
};
const names = options.parts.split(',');
if (!names.every((name) => name in PARTS)) throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);
if (options.save && (options.scale !== 1 || names.length < Object.keys(PARTS).length))
  throw new Error('--save needs all parts at their full size');
report.head('load', 'result');
for (const name of names) await PARTS[name]();
if (options.save) report.save('types');

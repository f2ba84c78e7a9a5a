// `npm run bench -- survey`: the processor time of everyday commands at everyday sizes. A row that stands out
// from a small `SET` or `GET` shows a command that does more work than it needs to.
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { cpuSeconds, inTurn, median, repeatFor } from '../measure.js';
import { head, row, savePart, say, table, whole } from '../report.js';
import { ringkv, type System, threeRedis } from '../systems.js';
import { FILLS, times, type Words } from './data.js';
import { type Request, ROWS } from './rows.js';

const CLIENTS = 20;
const FILLS_AT_ONCE = 50;
const SAVED_ROWS = 5;
/** The share of a round's time for which the same requests run before it, unmeasured. */
const WARM_UP_SHARE = 1 / 3;

const options = new Command('npm run bench -- survey')
  .option('--only <pattern>', 'the rows whose names match, such as "EXPIRE|^PF"', '.')
  .option('--rounds <n>', 'of each row on each system', Number, 3)
  .option('--seconds <n>', 'of a round', Number, 3)
  .option('--large <n>', 'elements of a large collection', Number, 100_000)
  .option('--save', `write the ${SAVED_ROWS} worst rows into RESULTS.md`)
  .parse()
  .opts<{ only: string; rounds: number; seconds: number; large: number; save?: true }>();

async function send(connection: RespConnection, commands: readonly Words[]): Promise<void> {
  const replies = await connection.pipeline(commands.map((words) => words.map(String)));
  const refused = replies.findIndex((reply) => reply.startsWith('-'));
  if (refused >= 0) throw new Error(`${commands[refused][0]} failed: ${replies[refused]}`);
}

async function fill({ ports }: System, commands: readonly Words[]): Promise<void> {
  const connection = await RespConnection.open(ports[0]);
  try {
    for (let at = 0; at < commands.length; at += FILLS_AT_ONCE)
      await send(connection, commands.slice(at, at + FILLS_AT_ONCE));
  } finally {
    connection.close();
  }
}

/** Returns the processor time that all processes of the system take for one request, in µs. */
async function play({ ports, pids }: System, request: Request): Promise<number> {
  const clients = await Promise.all(times(CLIENTS, () => RespConnection.open(ports[0])));
  const load = async (seconds: number): Promise<number> => {
    const counts = clients.map((client) => repeatFor(seconds, () => send(client, [request(options.large)])));
    return (await Promise.all(counts)).reduce((sum, count) => sum + count);
  };
  try {
    await load(WARM_UP_SHARE * options.seconds);
    const before = cpuSeconds(pids);
    const requests = await load(options.seconds);
    return (1e6 * (cpuSeconds(pids) - before)) / requests;
  } finally {
    for (const client of clients) client.close();
  }
}

async function compare(systems: readonly System[], name: string, request: Request): Promise<string[]> {
  const [ours, theirs] = await inTurn(systems, options.rounds, (system) => play(system, request));
  const ratio = median(ours.map((micros, round) => micros / theirs[round]));
  return [name, whole(median(ours)), whole(median(theirs)), ratio.toFixed(1)];
}

const only = new RegExp(options.only, 'i');
const chosen = Object.entries(ROWS).flatMap(([data, rows]) =>
  Object.entries(rows).flatMap(([name, request]) => (only.test(name) ? [{ data, name, request }] : [])),
);
if (chosen.length === 0) throw new Error(`no row matches ${options.only}`);

const systems: System[] = [];
try {
  systems.push(await ringkv(3));
  systems.push(await threeRedis());
  const fills = Object.entries(FILLS).filter(([name]) => chosen.some(({ data }) => data === name));
  const commands = fills.flatMap(([, make]): readonly Words[] => make(options.large));
  for (const system of systems) await fill(system, commands);
  // The disk work that the fill has left must not count for the first row.
  await pause(2000 * options.seconds);
  const heads = ['processor time of a request', ...systems.map(({ name }) => `${name}, µs`), 'times Redis'];
  const rows: string[][] = [];
  say(head(heads));
  for (const { name, request } of chosen) {
    rows.push(await compare(systems, name, request));
    say(row(rows.at(-1)!));
  }
  const worst = rows.toSorted((a, b) => Number(b.at(-1)) - Number(a.at(-1))).slice(0, SAVED_ROWS);
  if (options.save) savePart('survey', table(heads, worst));
} finally {
  for (const system of systems) await system.stop();
}

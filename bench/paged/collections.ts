// Collections and short strings beyond the cache.
import { join } from 'node:path';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { RedisServer, temporaryFolder } from '../../compat-tests/harness/servers.js';
import { whole } from '../report.js';
import { below, type Command, elapsed, inBatches, repeat, sumOf, timeOf, timeOfTool } from './clients.js';
import { BOARD, type Element, type Kind, nameOf, randomValue } from './data-sets.js';
import { type Figure, inBytes, inMs, type Part, type Trial } from './part.js';
import { emptied } from './stores.js';

const CLIENTS = 50;
const WARM_UP_SHARE = 0.25;
const IMPORTED_MEMBERS = 150_000;
/** A refill is watched for so many times the length of a load. */
const REFILL_LOADS = 5;

const LOADS: readonly (readonly [kind: Kind, name: string, words: (element: Element) => Command])[] = [
  ['strings', 'GET', ([, name]) => [name]],
  ['hashes', 'HGET', (element) => element],
  ['hashes', 'HSET', (element) => [...element, randomValue()]],
  ['sorted set', 'ZSCORE', (element) => element],
  ['sorted set', 'ZADD', ([key, name]) => [key, String(below(1e6)), name]],
];

export const random: Part = async (trial) => {
  const { port, seconds, data, cell } = trial;
  for (const [kind] of LOADS) await fillOnce(trial, kind);
  for (const [kind, name, words] of LOADS)
    await cell(`random \`${name}\`, ${CLIENTS} clients`, async () => {
      const next = (): Command => [name, ...words(data.random(kind))];
      await repeat(port, CLIENTS, seconds * WARM_UP_SHARE, next);
      const { count, ms } = await repeat(port, CLIENTS, seconds, next);
      return rateOf(count, ms);
    });
};

export const rename: Part = async (trial) => {
  const { store, port, data, cell } = trial;
  await fillOnce(trial, 'sorted set');
  await cell('`RENAME` of the sorted set', async () => {
    const members = data.count('sorted set');
    const ms = await timeOf(port, ['RENAME', BOARD, 'renamed']);
    await timeOf(store.ports.at(-1)!, ['ZCARD', 'renamed'], `:${members}\r\n`);
    return { text: inMs(ms) };
  });
};

export const refill: Part = async (trial) => {
  const { store, seconds, cell } = trial;
  if (store.ports.length === 1) return;
  await fillOnce(trial, 'sorted set');
  await cell(`refill an emptied node, for up to ${REFILL_LOADS * seconds} s`, async () => {
    const { port } = await emptied(store);
    const repair = ['KV.REPAIR', 'ALL', 'WAIT', String(Math.ceil(REFILL_LOADS * seconds * 1000))];
    const began = performance.now();
    const reply = await RespConnection.once(port, repair);
    if (reply.startsWith('-')) throw new Error(reply);
    const state = /\r\nstate\r\n\$\d+\r\n(\w+)/.exec(reply)?.[1];
    const received = inBytes(await sumOf([port], 'total_net_repl_input_bytes'));
    return { text: `${received} in ${inMs(performance.now() - began)}, ${state}` };
  });
};

export const stream: Part = ({ port, seconds, cell }) =>
  cell(`fill a stream for ${seconds} s`, async () => {
    const add = (i: number): Command => ['XADD', 'stream', `${i + 1}-0`, 'name', nameOf(i)];
    const began = performance.now();
    const count = await inBatches(port, Number.POSITIVE_INFINITY, (some) => some.map(add), seconds * 1000);
    const figure = rateOf(count, performance.now() - began);
    await timeOf(port, ['XLEN', 'stream'], `:${count}\r\n`);
    return figure;
  });

export const importing: Part = async ({ store, port, scale, cell }) => {
  if (store.cluster === undefined) return;
  const members = Math.ceil(IMPORTED_MEMBERS * scale);
  const folder = temporaryFolder();
  await cell(`\`ringkv import\` of a sorted set of ${whole(members)}`, async (signal) => {
    await saveSortedSet(folder.path, members);
    const ms = await timeOfTool(port, ['import', join(folder.path, 'dump.rdb')], signal);
    await timeOf(store.ports.at(-1)!, ['ZCARD', 'imported'], `:${members}\r\n`);
    return rateOf(members, ms);
  });
  folder.remove();
};

async function saveSortedSet(folder: string, members: number): Promise<void> {
  const redis = await RedisServer.start('--dir', folder);
  const pairOf = (i: number): string[] => [String((i * 7919) % 1_000_003), nameOf(i)];
  try {
    await inBatches(redis.port, members, (some) => [['ZADD', 'imported', ...some.flatMap(pairOf)]]);
    await redis.command('SAVE');
  } finally {
    await redis.stop();
  }
}

async function fillOnce({ data, cell }: Trial, kind: Kind): Promise<void> {
  if (data.filled.has(kind)) return;
  await cell(`fill the ${kind} with ${whole(data.size)}`, async () => {
    const ms = await elapsed(() => data.fill(kind));
    const { text, rate } = rateOf(data.count(kind), ms);
    return {
      text: data.count(kind) < data.size ? `only ${whole(data.count(kind))}, at ${text}` : text,
      rate,
    };
  });
}

function rateOf(count: number, ms: number): Required<Figure> {
  const rate = (count * 1000) / ms;
  return { text: `${whole(rate)}/s`, rate };
}

// Random commands over many collections, beside GET and SET over as many strings as these have elements.
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { cpuSeconds } from '../measure.js';
import { whole } from '../report.js';
import { type Command, fill, nameOf, scoreOf, succeed, valueFor } from './collections.js';
import type { Part, Trial } from './part.js';

const CLIENTS = 50;
const WARM_UP_SHARE = 0.5;

/** Of this element of this collection. */
type Load = (key: string, i: number) => Command;

/** What is read, and what is written. */
const LOADS: readonly (readonly [type: 'strings' | 'hash' | 'set' | 'zset', read: Load, write?: Load])[] = [
  [
    'strings',
    (key, i) => ['GET', `${key}:${nameOf(i)}`],
    (key, i) => ['SET', `${key}:${nameOf(i)}`, valueFor(below(1e6))],
  ],
  ['hash', (key, i) => ['HGET', key, nameOf(i)], (key, i) => ['HSET', key, nameOf(i), valueFor(below(1e6))]],
  ['set', (key, i) => ['SISMEMBER', key, nameOf(i)]],
  ['zset', (key, i) => ['ZSCORE', key, nameOf(i)], (key, i) => ['ZADD', key, scoreOf(below(1e6)), nameOf(i)]],
];

export const rates: Part = { run: (trial) => compare(trial, 200, Math.ceil(trial.size / 100)) };
/** Collections that fit into the cache. */
export const cached: Part = { run: (trial) => compare(trial, 2, Math.ceil(trial.size / 200)) };

async function compare(trial: Trial, keys: number, elements: number): Promise<void> {
  const { store, port, seconds, cell } = trial;
  const ofStrings: number[] = [];
  for (const [type, ...loads] of LOADS) {
    for (let key = 0; key < keys; key++) await fill(port, type, `${type}:${key}`, elements);
    for (const [i, load] of loads.entries()) {
      const next = (): Command => load!(`${type}:${below(keys)}`, below(elements));
      await cell(`\`${next()[0]}\` over ${keys} × ${whole(elements)}`, async () => {
        await send(port, seconds * WARM_UP_SHARE, next);
        const pids = store.processes().map(({ pid }) => pid);
        const before = cpuSeconds(pids);
        const rate = await send(port, seconds, next);
        const cpu = ((cpuSeconds(pids) - before) * 1e6) / (rate * seconds);
        ofStrings[i] ??= rate;
        return `${whole(rate)}/s (${(rate / ofStrings[i]).toFixed(2)}), ${cpu.toFixed(0)} µs`;
      });
    }
  }
}

/** Resolves with the commands per second. */
async function send(port: number, seconds: number, next: () => Command): Promise<number> {
  const connections = await Promise.all(Array.from({ length: CLIENTS }, () => RespConnection.open(port)));
  const began = performance.now();
  let sent = 0;
  const client = async (connection: RespConnection): Promise<void> => {
    for (; performance.now() - began < seconds * 1000; sent++) await succeed(connection, next());
  };
  try {
    await Promise.all(connections.map(client));
    return (sent * 1000) / (performance.now() - began);
  } finally {
    for (const connection of connections) connection.close();
  }
}

function below(limit: number): number {
  return Math.floor(Math.random() * limit);
}

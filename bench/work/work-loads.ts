import { Redis } from 'ioredis';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { hotAccounts, manyAccounts } from '../across/transfers.js';
import { filledKey } from '../fill.js';
import { addToNewQueue, benchmark, LIMITER, LOADS, type Load, SCRIPT_LOADS, timed } from '../loads.js';
import { CLIENTS, KEYS, measure, VALUE_BYTES } from '../measure.js';
import type { System } from '../systems.js';

const VALUE = 'x'.repeat(VALUE_BYTES);
const KEY = 'key:__rand_int__';
const LONG = { bytes: 100_000, keys: 200 };
const WRITERS = 10;
const [MANY, HOT] = [manyAccounts(), hotAccounts()];

function named(...titles: readonly string[]): Load[] {
  return titles.map((wanted) => [...LOADS, ...SCRIPT_LOADS].find(({ title }) => title === wanted)!);
}

/** Their number of requests is a first guess: a round is sized by time. */
export const WORK_LOADS: readonly Load[] = [
  ...named('SET', 'SET `-P 16`', 'SET, 1 client', 'SET, 4 clients', 'GET', 'GET `-P 16`', 'GET, 1 client'),
  benchmark('MGET of 10 keys', { test: ['MGET', ...Array<string>(10).fill(KEY)], requests: 60_000 }),
  benchmark('MSET of 10 keys', { test: ['MSET', ...Array(10).fill([KEY, VALUE]).flat()], requests: 20_000 }),
  timed('MULTI of two keys', 20_000, (system, count) => MANY.transfer(system, count, CLIENTS)),
  timed('MULTI of two keys, 1 client', 4000, (system, count) => MANY.transfer(system, count, 1)),
  timed('MULTI on eight hot keys', 20_000, (system, count) => HOT.transfer(system, count, CLIENTS)),
  ...[3, 50].flatMap((callers) => [
    timed(`SET, ${callers} callers a connection`, 20_000, (system, count) =>
      share(system, count, callers, 1),
    ),
    timed(`1 SET to 4 GET, ${callers} callers a connection`, 20_000, (system, count) =>
      share(system, count, callers, 0.2),
    ),
  ]),
  timed('MGET beside writers', 5000, readBesideWriters),
  ...named('HSET', 'LPUSH', 'ZADD', 'EVAL, two calls', 'BullMQ jobs'),
  timed('BullMQ jobs added', 4000, addToNewQueue),
  benchmark('EVAL `-P 16`', {
    test: ['EVAL', LIMITER, '1', 'limit:__rand_int__'],
    pipeline: 16,
    requests: 50_000,
  }),
  benchmark('SET EX', { test: ['SET', KEY, VALUE, 'EX', '3600'], requests: 60_000 }),
  benchmark('PEXPIRE', { test: ['PEXPIRE', KEY, '3600000'], requests: 60_000 }),
  benchmark('SET of 100 KB', { test: 'set', ...LONG, requests: 4000 }),
  benchmark('GET of 100 KB', { test: 'get', ...LONG, requests: 20_000 }),
  timed('SET on all nodes', 60_000, writeEverywhere),
  timed('SET on two disks', 30_000, (system, count) => writeDurably(system, count, CLIENTS)),
  timed('SET on two disks, 4 clients', 4000, (system, count) => writeDurably(system, count, 4)),
];

async function writeDurably({ ports, confirmation }: System, count: number, clients: number): Promise<void> {
  let left = count;
  const client = async (): Promise<void> => {
    const connection = await RespConnection.open(ports[0]);
    try {
      while (left-- > 0) {
        const write = ['SET', filledKey(Math.floor(Math.random() * KEYS)), VALUE];
        const replies = await connection.pipeline(confirmation ? [write, confirmation] : [write]);
        if (replies.some((reply) => reply.startsWith('-'))) throw new Error(replies.join(''));
      }
    } finally {
      connection.close();
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

/** Each node has one connection, as from a process of an app that serves several requests at once. */
async function share({ ports }: System, count: number, callers: number, writeShare: number): Promise<void> {
  let left = count;
  const call = async (redis: Redis): Promise<void> => {
    while (left-- > 0) {
      const key = filledKey(Math.floor(Math.random() * KEYS));
      await (Math.random() < writeShare ? redis.set(key, VALUE) : redis.get(key));
    }
  };
  const connections = ports.map((port) => new Redis(port, { enableReadyCheck: false }));
  try {
    await Promise.all(connections.flatMap((redis) => Array.from({ length: callers }, () => call(redis))));
  } finally {
    for (const redis of connections) redis.disconnect();
  }
}

async function writeEverywhere(system: System, count: number): Promise<void> {
  const { ports } = system;
  const share = { requests: Math.ceil(count / ports.length), clients: Math.ceil(CLIENTS / ports.length) };
  await Promise.all(ports.map((port) => measure({ ...system, ports: [port] }, { test: 'set', ...share })));
}

/**
 * One client reads two keys while others write other keys. The processor time and the counts include the
 * writes.
 */
async function readBesideWriters(system: System, requests: number): Promise<void> {
  let isReading = true;
  const write = async (): Promise<void> => {
    const connection = await RespConnection.open(system.ports[0]);
    while (isReading)
      await connection.command('SET', filledKey(2 + Math.floor(Math.random() * (KEYS - 2))), VALUE);
    connection.close();
  };
  const writers = Array.from({ length: WRITERS }, write);
  try {
    await measure(system, { test: ['MGET', filledKey(0), filledKey(1)], clients: 1, requests });
  } finally {
    isReading = false;
    await Promise.all(writers);
  }
}

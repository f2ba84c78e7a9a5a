import { createHash } from 'node:crypto';
import { RespConnection } from '../compat-tests/harness/connection.js';
import { fill } from './fill.js';
import { CLIENTS, cpuSeconds, type Figures, KEYS, measure, VALUE_BYTES, type Workload } from './measure.js';
import { measureMixed } from './mixed.js';
import { measurePubSub } from './pubsub.js';
import { addJobs, doJobs } from './queue-rate.js';
import type { System } from './systems.js';

/** What is asked of each system, and how it is measured. */
export interface Load {
  readonly title: string;
  readonly requests: number;
  /** A second round would find the keys there. */
  readonly isOnce?: boolean;
  run(system: System, requests: number): Promise<Figures>;
}

/** A limiter's script, with three calls. */
export const SCRIPT = `local asked = redis.call('INCR', KEYS[1])
redis.call('EXPIRE', KEYS[1], ARGV[1])
return {asked, redis.call('TTL', KEYS[1])}`;
const EVALSHA = ['EVALSHA', createHash('sha1').update(SCRIPT).digest('hex'), '1', 'limit:__rand_int__', '60'];
/** A limiter's script, with two. */
export const LIMITER = "redis.call('INCR', KEYS[1]) return redis.call('PEXPIRE', KEYS[1], 600000)";
const VALUE = 'x'.repeat(VALUE_BYTES);
const JOBS_WITHIN_MS = 60_000;
/** So many numbers that hardly a key is named twice. */
export const UNKNOWN_KEYS = 2e9;

export const LOADS: readonly Load[] = [
  benchmark('GET, 1 client', { test: 'get', clients: 1, requests: 15_000 }),
  benchmark('GET, 4 clients', { test: 'get', clients: 4, requests: 40_000 }),
  benchmark('GET', { test: 'get', requests: 100_000 }),
  benchmark('GET, 200 clients', { test: 'get', clients: 200, requests: 100_000 }),
  benchmark('GET `-P 16`', { test: 'get', pipeline: 16, requests: 400_000 }),
  benchmark('SET, 1 client', { test: 'set', clients: 1, requests: 15_000 }),
  benchmark('SET, 4 clients', { test: 'set', clients: 4, requests: 30_000 }),
  benchmark('SET', { test: 'set', requests: 60_000 }),
  benchmark('SET, 200 clients', { test: 'set', clients: 200, requests: 60_000 }),
  benchmark('SET `-P 16`', { test: 'set', pipeline: 16, requests: 200_000 }),
  benchmark('SET of new keys', { test: 'set', keys: UNKNOWN_KEYS, requests: 60_000 }),
  benchmark('HSET', { test: ['HSET', 'hash', 'field:__rand_int__', VALUE], requests: 60_000 }),
  benchmark('LPUSH', { test: ['LPUSH', 'list', VALUE], requests: 60_000 }),
  benchmark('ZADD', { test: ['ZADD', 'board', '__rand_int__', 'player:__rand_int__'], requests: 40_000 }),
  benchmark('SET NX PX', {
    test: 'SET lock:__rand_int__ me NX PX 600000'.split(' '),
    keys: UNKNOWN_KEYS,
    requests: 20_000,
  }),
  { title: '16 mixed commands in a pipeline', requests: 200_000, run: measureMixed },
];

/** Measured while no node is preferred, as where clients are spread over all nodes. */
export const FORWARDED_SET: Load = benchmark('SET, forwarded', { test: 'set', requests: 60_000 });

export const SCRIPT_LOADS: readonly Load[] = [
  benchmark('EVAL, two calls', { test: ['EVAL', LIMITER, '1', 'limit:__rand_int__'], requests: 20_000 }),
  benchmark('EVALSHA, three calls', { test: EVALSHA, requests: 20_000 }),
  timed('MULTI, two calls', 10_000, transactions),
  timed('BullMQ jobs', 2000, jobs),
  { title: 'PUBLISH to 100 subscribers', requests: 20_000, run: measurePubSub },
];

export const BULK: Load = {
  ...timed('1,000,000 keys in a pipeline', 1_000_000, ({ ports, host }, keys) => fill(ports[0], keys, host)),
  isOnce: true,
};

let queues = 0;

/** They are added, and then done. The hash tag is for a sharded cluster. */
async function jobs(system: System, count: number): Promise<void> {
  const name = await addToNewQueue(system, count);
  const done = await doJobs(system, name, count, JOBS_WITHIN_MS);
  if (done.jobs < count) throw new Error(`only ${done.jobs} of ${count} jobs were done in time`);
}

/** Returns the queue's name. */
export async function addToNewQueue(system: System, count: number): Promise<string> {
  const name = `{mail${queues++}}`;
  const added = await addJobs(system, name, count, JOBS_WITHIN_MS);
  if (added.jobs < count) throw new Error(`only ${added.jobs} of ${count} jobs were added in time`);
  return name;
}

/** redis-benchmark cannot send a transaction. */
async function transactions({ ports, host }: System, count: number): Promise<void> {
  let left = count;
  const client = async (): Promise<void> => {
    const connection = await RespConnection.open(ports[0], host);
    try {
      while (left-- > 0) {
        const key = `visits:${Math.floor(Math.random() * KEYS)}`;
        const replies = await connection.pipeline([
          ['MULTI'],
          ['INCR', key],
          ['PEXPIRE', key, '600000'],
          ['EXEC'],
        ]);
        if (!replies[3].startsWith('*2\r\n:')) throw new Error(`EXEC was answered with ${replies[3]}`);
      }
    } finally {
      connection.close();
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

/** With a client of our own, which takes no latencies. */
export function timed(
  title: string,
  requests: number,
  work: (system: System, count: number) => Promise<unknown>,
): Load {
  const run: Load['run'] = async (system, count) => {
    const [cpu, began] = [cpuSeconds(system.pids), performance.now()];
    await work(system, count);
    return {
      throughput: (count * 1000) / (performance.now() - began),
      cpu: ((cpuSeconds(system.pids) - cpu) * 1e6) / count,
      p50: Number.NaN,
      p99: Number.NaN,
    };
  };
  return { title, requests, run };
}

/** With redis-benchmark. */
export function benchmark(title: string, workload: Workload): Load {
  const run: Load['run'] = (system, requests) => measure(system, { ...workload, requests });
  return { title, requests: workload.requests, run };
}

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { temporaryFolder } from '../../compat-tests/harness/servers.js';
import { fillRandomly } from '../scale/random-fill.js';
import { secondsOf } from '../scale/waiting.js';
import type { BulkCluster } from './cluster.js';
import type { DataSet, HalfLoad } from './half-load.js';

/** The results of a trial, by their titles. */
export type Results = Record<string, number>;

const KEYS_AT_ONCE = 500;
const WARM_KEYS = 20_000;
const IDLE_MS = 10_000;
/** Tombstones are forgotten after a minute. */
const FORGOTTEN_MS = 75_000;

export async function refill(cluster: BulkCluster, data: DataSet, load?: HalfLoad): Promise<Results> {
  await fillRandomly(cluster.port, data.keys, data.bytes);
  await cluster.calm();
  const { process, dir } = cluster.nodes[2];
  const copy = async (): Promise<Results> => {
    const before = cluster.micros(2);
    const seconds = await secondsOf(() => cluster.refill(data.keys));
    return { seconds, ...(load ? {} : costs(cluster, before, data)) };
  };
  if (load !== undefined) return load.beside(cluster.port, () => process.stop('SIGKILL').then(copy));
  await process.stop('SIGTERM');
  return { ...(await copyFolder(dir)), ...(await copy()) };
}

async function copyFolder(dir: string): Promise<Results> {
  const target = temporaryFolder();
  const seconds = await secondsOf(async () => {
    execFileSync('cp', ['-r', '--reflink=never', dir, target.path]);
    execFileSync('sync', ['-f', target.path]);
  });
  target.remove();
  const megabytes = Number.parseInt(execFileSync('du', ['-sm', dir], { encoding: 'utf8' }), 10);
  return { 'the folder, MB': megabytes, '`cp` and `sync`, s': seconds };
}

export async function joins(cluster: BulkCluster, data: DataSet, load?: HalfLoad): Promise<Results> {
  await fillRandomly(cluster.port, data.keys, data.bytes);
  await cluster.shard();
  await cluster.calm();
  const grow = async (): Promise<Results> => {
    const before = cluster.micros();
    const each: Results = {};
    for (const node of [4, 5, 6]) each[`node ${node}, s`] = await secondsOf(() => cluster.join());
    const seconds = Object.values(each).reduce((sum, one) => sum + one);
    return { ...each, seconds, ...(load ? {} : costs(cluster, before, data)) };
  };
  const results = await (load?.beside(cluster.port, grow) ?? grow());
  await expectKeys(cluster, data.keys);
  return results;
}

function costs(cluster: BulkCluster, microsBefore: number, { keys }: DataSet): Results {
  return {
    'processor µs a key': (cluster.micros() - microsBefore) / keys,
    'most memory of a node, MB': cluster.peakMB,
  };
}

/** The processor time of all nodes for writing a key in a pipeline, and for all that follows its expiry. */
export async function expiry(cluster: BulkCluster, { keys, bytes }: DataSet): Promise<Results> {
  const microsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const before = cluster.micros();
    await work();
    return cluster.micros() - before;
  };
  await write(cluster, 'warm', { keys: Math.min(keys, WARM_KEYS), bytes }, () => Date.now() + 1000);
  await pause(IDLE_MS);
  await cluster.calm();
  const dueMs = Date.now() + 3 * IDLE_MS + Math.ceil(keys / 2);
  const writing = await microsOf(() => write(cluster, 'session', { keys, bytes }, () => dueMs));
  if (Date.now() > dueMs - 1.5 * IDLE_MS)
    throw new Error('the machine is too busy to write the keys in time');
  await pause(dueMs - IDLE_MS - Date.now());
  const idle = await microsOf(() => pause(IDLE_MS));
  const after = await microsOf(() => pause(FORGOTTEN_MS).then(() => cluster.calm()));
  const ending = after - (idle * (Date.now() - dueMs)) / IDLE_MS;
  await expectKeys(cluster, 0);
  return {
    'writing a key, µs': writing / keys,
    'its end, µs': ending / keys,
    'its end, % of writing': (100 * ending) / writing,
  };
}

async function write(
  { port }: BulkCluster,
  prefix: string,
  data: DataSet,
  dueMs: () => number,
): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  const set = (i: number): Promise<unknown> =>
    client.set(`${prefix}:${i}`, randomBytes(data.bytes), 'PXAT', dueMs());
  try {
    for (let at = 0; at < data.keys; at += KEYS_AT_ONCE)
      await Promise.all(
        Array.from({ length: Math.min(KEYS_AT_ONCE, data.keys - at) }, (_, i) => set(at + i)),
      );
  } finally {
    client.disconnect();
  }
}

async function expectKeys({ nodes }: BulkCluster, keys: number): Promise<void> {
  const reply = await nodes[0].command('DBSIZE');
  if (reply !== `:${keys}\r\n`) throw new Error(`DBSIZE gave ${reply.trim()} instead of ${keys}`);
}

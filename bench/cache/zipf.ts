// A cache's clients: each reads a key, and writes it if it is missing. Popularity follows Zipf's law.
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { seeded } from '../../compat-tests/harness/seeded.js';
import { filledKey } from '../fill.js';
import { VALUE_BYTES } from '../measure.js';
import type { System } from '../systems.js';

/** YCSB's. */
const EXPONENT = 0.99;
const PIPELINE = 200;
const REQUESTS_PER_KEY = 3;
const VALUE = 'x'.repeat(VALUE_BYTES);
/** A prime: it scatters the ranks over the names, so that no order of keys tells which are popular. */
const SCATTER = 1_000_003;

export interface Hits {
  /** Of the second half of the requests. */
  readonly rate: number;
  /** Keys that the system held meanwhile, on average. */
  readonly kept: number;
}

/** The same requests for every system, through its nodes in turn. */
export async function playZipf({ ports }: System, keys: number): Promise<Hits> {
  const connections = await Promise.all(ports.map((port) => RespConnection.open(port)));
  const nextRank = zipf(keys);
  const batches = 2 * Math.ceil((keys * REQUESTS_PER_KEY) / PIPELINE / 2);
  const sizes: number[] = [];
  let misses = 0;
  for (let batch = 0; batch < batches; batch++) {
    const connection = connections[batch % connections.length];
    const names = Array.from({ length: PIPELINE }, () => filledKey((nextRank() * SCATTER) % keys));
    const replies = await ask(
      connection,
      names.map((name) => ['GET', name]),
    );
    const missing = names.filter((_, i) => replies[i] === '$-1\r\n');
    await ask(
      connection,
      missing.map((name) => ['SET', name, VALUE]),
    );
    if (batch < batches / 2) continue;
    misses += missing.length;
    if (batch % 50 === 0) sizes.push(Number((await connection.command('DBSIZE')).slice(1)));
  }
  for (const connection of connections) connection.close();
  return {
    rate: 1 - misses / ((batches / 2) * PIPELINE),
    kept: sizes.reduce((sum, size) => sum + size, 0) / sizes.length,
  };
}

/** Rejects if a reply is an error. */
export async function ask(connection: RespConnection, commands: readonly string[][]): Promise<string[]> {
  const replies = await connection.pipeline(commands);
  const error = replies.find((reply) => reply.startsWith('-'));
  if (error !== undefined) throw new Error(`${commands[0][0]} was answered with ${error}`);
  return replies;
}

function zipf(keys: number): () => number {
  const sums = new Float64Array(keys);
  for (let rank = 0; rank < keys; rank++) sums[rank] = (sums[rank - 1] ?? 0) + (rank + 1) ** -EXPONENT;
  const { below } = seeded(1);
  return () => {
    const point = (below(2 ** 32) / 2 ** 32) * sums[keys - 1];
    let [low, high] = [0, keys - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle] < point) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

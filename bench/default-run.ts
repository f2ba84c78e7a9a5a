import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { inTurn } from './measure.js';
import { table, whole } from './report.js';
import { share } from './speed-table.js';
import type { System } from './systems.js';

const ROWS = 20;
/** Changes of one element are held to a share of our own SET, and ranges on one node to one of Redis. */
const CHANGES = /^([LR]PUSH|[LRS]POP|[SZ]ADD|HSET|ZPOPMIN)$/;
const OF_SET = 0.8;
const RANGES = /^LRANGE_[16]00/;
const OF_REDIS = 0.5;

/** One run of `redis-benchmark` as it comes on Redis, on one node and on three, as a table. */
export async function defaultRun(systems: readonly System[]): Promise<string> {
  const [redis, one, three] = (await inTurn(systems, 1, ratesOf)).flat();
  const rows = [...redis].map(([name, rate]) => [
    name,
    ...[redis, one, three].map((rates) => whole(rates.get(name)!)),
    share(one.get(name)! / rate, RANGES.test(name) ? OF_REDIS : undefined),
    CHANGES.test(name)
      ? [one, three].map((rates) => share(rates.get(name)! / rates.get('SET')!, OF_SET)).join(', ')
      : '',
  ]);
  return table(
    ['requests/s', ...systems.map(({ name }) => name), 'one node, of Redis', 'of our own SET'],
    rows,
  );
}

async function ratesOf({ name, ports }: System): Promise<ReadonlyMap<string, number>> {
  const { stdout } = await promisify(execFile)('redis-benchmark', ['-p', String(ports[0]), '--csv']);
  const rates = new Map(
    Array.from(stdout.matchAll(/^"(.+?)","([\d.]+)"/gm), ([, row, rate]) => [row, Number(rate)]),
  );
  if (rates.size < ROWS) throw new Error(`redis-benchmark on ${name} did not come to its end: ${stdout}`);
  return rates;
}

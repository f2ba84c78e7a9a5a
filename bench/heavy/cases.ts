import { RespConnection } from '../../compat-tests/harness/connection.js';
import { whole } from '../report.js';
import { besideQueue, type Command, type Outcome } from './trial.js';

const FILL_AT_ONCE = 1000;

function names(count: number, prefix: string): string[] {
  return Array.from({ length: count }, (_, i) => prefix + i);
}

/** Large commands that applications send to Redis. They expect the set `visitors`. */
function heavyCommands(size: (full: number) => number): Record<string, readonly Command[]> {
  const shown = (full: number): string => whole(size(full));
  const sets = names(size(50_000), 'k').map((key) => ['SET', key, 'v']);
  const script = `for i = 1, ${size(30_000)} do redis.call('SET', 's' .. i, i) end`;
  const bits = Array.from({ length: 10 }, (_, i) => ['SETBIT', 'seen', String(size(1e8) + i), '1']);
  return {
    [`SADD of ${shown(100_000)}`]: [['SADD', 'tags', ...names(size(100_000), 't')]],
    [`SUNIONSTORE of ${shown(200_000)}`]: [['SUNIONSTORE', 'all', 'visitors', 'none']],
    [`RENAME of ${shown(200_000)}`]: [['RENAME', 'visitors', 'yesterday']],
    [`MULTI of ${shown(50_000)} SETs`]: [['MULTI'], ...sets, ['EXEC']],
    [`script on ${shown(30_000)} keys`]: [['EVAL', script, '0']],
    [`SET of ${size(50e6) / 1e6} MB`]: [['SET', 'model', ''.padEnd(size(50e6), 'weights')]],
    [`10 SETBITs at ${shown(1e8)}`]: bits,
  };
}

/** Runs each heavy command at `port` of an empty, unsharded system. */
export async function runCases(
  ports: readonly number[],
  port: number,
  scale: number,
  aftermathMs?: number,
): Promise<Map<string, Outcome>> {
  const size = (full: number): number => Math.ceil(full * scale);
  const visitors = names(size(200_000), 'u');
  for (let i = 0; i < visitors.length; i += FILL_AT_ONCE) {
    const reply = await RespConnection.once(port, [
      'SADD',
      'visitors',
      ...visitors.slice(i, i + FILL_AT_ONCE),
    ]);
    if (!reply.startsWith(':')) throw new Error(`SADD was answered with ${reply}`);
  }
  const outcomes = new Map<string, Outcome>();
  for (const [title, commands] of Object.entries(heavyCommands(size)))
    outcomes.set(title, await besideQueue(ports, port, commands, aftermathMs));
  return outcomes;
}

// Operations whose time must not grow with the data, and a backup, whose time may grow in proportion.
import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { leaderFirst } from '../../compat-tests/harness/cluster-sight.js';
import type { RingNode } from '../../compat-tests/harness/servers.js';
import { filledKey } from '../fill.js';
import { residentMB } from '../measure.js';
import { whole } from '../report.js';
import { holds, says, secondsOf } from './waiting.js';

/** So many keys expire, and about as many are evicted. */
const REMOVED = 50_000;

/** Returns each operation's figure, by its name. The nodes hold `keys` filled keys, and are left empty. */
export async function chores(nodes: readonly RingNode[], keys: number): Promise<Map<string, string>> {
  const figures = new Map<string, string>();
  const [leader, other] = await leaderFirst(nodes);
  const { port } = other;
  let peak = 0;
  const time = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    figures.set(`${name}, s`, (await secondsOf(work)).toFixed(2));
    process.stderr.write(`${name}: ${figures.get(`${name}, s`)} s\n`);
    for (const { process } of nodes)
      if (process.running) peak = Math.max(peak, residentMB(process.pid, 'VmHWM'));
  };
  const writes = (): Promise<void> => says(port, /^\+OK/, 'SET', filledKey(keys - 1), 'v');
  const restart = async (node: RingNode): Promise<void> => {
    await node.process.stop('SIGKILL');
    await node.start();
  };
  await time('`INFO` and `RANDOMKEY`', () =>
    Promise.all([holds(port, keys), says(port, /key:/, 'RANDOMKEY')]),
  );
  await time('from `kill -9` of the leader to a write', () => leader.process.stop('SIGKILL').then(writes));
  await time('from `kill -9` of all to a write', () => Promise.all(nodes.map(restart)).then(writes));
  await time(`${whole(REMOVED)} keys expire`, () => expire(port, keys));
  await time(`${whole(REMOVED)} keys are evicted`, () => evict(nodes, keys - REMOVED));
  await time('a backup', () =>
    promisify(execFile)(process.execPath, [other.main, 'backup', `${other.dir}.rdb`, '--port', String(port)]),
  );
  await time('`FLUSHALL` and `DBSIZE`', () =>
    other.command('FLUSHALL').then(() => says(port, /^:0/, 'DBSIZE')),
  );
  return figures.set('most memory of a node, MB', whole(peak));
}

async function expire(port: number, keys: number): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  await Promise.all(Array.from({ length: REMOVED }, (_, i) => client.pexpire(filledKey(i), 100)));
  client.disconnect();
  await holds(port, keys - REMOVED);
}

/** Lowers `maxmemory` until enough keys are gone. */
async function evict(nodes: readonly RingNode[], keys: number): Promise<void> {
  const setBound = (bytes: string): Promise<unknown> =>
    Promise.all(
      nodes.map((node) =>
        node.command('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', bytes),
      ),
    );
  await setBound(String(100 * keys));
  while (Number((await nodes[0].command('DBSIZE')).slice(1)) > keys - REMOVED) await pause(100);
  await setBound('0');
}

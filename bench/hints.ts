import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { leaderFirst } from '../compat-tests/harness/cluster-sight.js';
import type { RespConnection } from '../compat-tests/harness/connection.js';
import { RingCluster, type RingNode } from '../compat-tests/harness/servers.js';
import { fill, filledKey } from './fill.js';
import { cpuSeconds } from './measure.js';
import { repairAll } from './repair-client.js';
import { Report, say, whole } from './report.js';

const HELP = `npm run bench -- hints [--keys 100000] [--dry]
Writes while one of three nodes is down, starts it again and measures how what it missed is handed over; writes
bench/RESULTS.md (not with --dry).`;

/** The slow one shows that the throttle holds, the default how fast it goes, the last how fast it could. */
const THROTTLES = ['1mb', '10mb', '1gb'];
/** Repair is not to help: it comes afterwards, when told to. */
const NO_REPAIR = { 'repair-interval': '0' };
const MEGABYTE = 2 ** 20;
const POLL_MS = 20;
const HEALING_WAIT_MS = 300_000;
const KEYS_PER_BATCH = 1000;

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '100000' },
    dry: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

interface Drained {
  readonly throttle: string;
  readonly hints: number;
  /** Until the last was delivered. */
  readonly seconds: number;
  /** Bytes per second. */
  readonly rate: number;
  /** Of all three nodes while it lasted, µs per hint. */
  readonly cpu: number;
  /** Keys that are not the same on all nodes, each asked for each. */
  readonly differing: number;
  /** Keys that repair found to differ, and exchanged. */
  readonly repaired: number;
}

if (options.help) say(HELP);
else await main(Number(options.keys));

async function main(keys: number): Promise<void> {
  const report = new Report();
  report.head('`hint-throttle`', 'hints', 'drained in', 'MB/s', 'CPU µs/hint', 'keys that differ');
  for (const throttle of THROTTLES) report.row(...cellsOf(await drain(keys, throttle)));
  if (!options.dry) report.save('hints');
}

async function drain(keys: number, throttle: string): Promise<Drained> {
  const cluster = await RingCluster.start(3, { 'hint-throttle': throttle, ...NO_REPAIR });
  try {
    const [leader, , victim] = await leaderFirst(cluster.nodes);
    await victim.process.stop('SIGKILL');
    await fill(leader.port, keys);
    // The leader keeps all hints.
    const holder = await leader.connect();
    const hints = await count(holder);
    await victim.start();
    const pids = cluster.nodes.map((node) => node.process.pid);
    const before = cpuSeconds(pids);
    const seconds = await secondsToDrain(holder, hints);
    const cpu = cpuSeconds(pids) - before;
    const bytes = await holder.figure('handoff_sent_bytes', 'ringkv');
    return {
      throttle,
      hints,
      seconds,
      rate: bytes / seconds,
      cpu: (cpu * 1e6) / hints,
      differing: await differing(cluster.nodes, keys),
      repaired: await repaired(victim),
    };
  } finally {
    await cluster.stop();
  }
}

/** From the first hint that is delivered to the last. */
async function secondsToDrain(holder: RespConnection, hints: number): Promise<number> {
  while ((await count(holder)) === hints) await pause(POLL_MS);
  const began = performance.now();
  while ((await count(holder)) > 0) {
    if (performance.now() - began > HEALING_WAIT_MS) throw new Error('the hints were not drained');
    await pause(POLL_MS);
  }
  return (performance.now() - began) / 1000;
}

async function count(holder: RespConnection): Promise<number> {
  const reply = await holder.command('KV.HINTS');
  return Number(/\$5\r\nhints\r\n:(\d+)\r\n/.exec(reply)?.[1] ?? 0);
}

/** Asks each node for what it has of each key itself; of three nodes each is a replica of every key. */
async function differing(nodes: readonly RingNode[], keys: number): Promise<number> {
  const connections = await Promise.all(nodes.map((node) => node.connect()));
  let found = 0;
  for (let at = 0; at < keys; at += KEYS_PER_BATCH) {
    const commands = Array.from({ length: Math.min(KEYS_PER_BATCH, keys - at) }, (_, i) => [
      'KV.AT',
      'ONE',
      'KV.SIBLINGS',
      filledKey(at + i),
    ]);
    const replies = await Promise.all(connections.map((connection) => connection.pipeline(commands)));
    for (let i = 0; i < commands.length; i++) {
      const held = new Set(replies.map((ofNode) => ofNode[i]));
      if (held.size > 1 || replies[0][i].startsWith('-')) found++;
    }
  }
  for (const connection of connections) connection.close();
  return found;
}

async function repaired(node: RingNode): Promise<number> {
  const { sum } = await repairAll(node, HEALING_WAIT_MS);
  return sum('keys-differing') + sum('keys-sent') + sum('keys-received');
}

function cellsOf(one: Drained): (string | number)[] {
  return [
    `\`${one.throttle}\``,
    whole(one.hints),
    `${one.seconds.toFixed(1)} s`,
    (one.rate / MEGABYTE).toFixed(2),
    one.cpu.toFixed(0),
    one.differing + one.repaired,
  ];
}

import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { RingCluster, type RingNode } from '../compat-tests/harness/servers.js';
import { fill, filledKey } from './fill.js';
import { repairAll } from './repair-client.js';
import { Report, say, whole } from './report.js';

const HELP = `npm run bench -- repair [--keys 1000000] [--skip-refill]
Fills three nodes, lets one of them miss 100 writes, and measures what it takes to make it equal again: with so many keys, with
twice as many, and once with nothing left on its disk.
One node runs KV.REPAIR ALL, and there are no hints. The empty node has repair-throttle 1gb.`;

const DIFFERENT = 100;
/** Nothing else heals: a node that is down is kept no hints, and repair waits to be told. */
const SETTINGS = {
  'repair-interval': '0',
  'max-hints-bytes': '0',
};
const KEYS_PER_BATCH = 1000;

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    'skip-refill': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

interface Repaired {
  readonly work: string;
  /** Keys of the repaired node that changed. */
  readonly received: number;
  /** Sent and received by it. */
  readonly bytes: number;
  readonly seconds: number;
}

if (options.help) say(HELP);
else await main(Number(options.keys));

async function main(keys: number): Promise<void> {
  const report = new Report();
  report.head('keys', 'keys repaired', 'bytes exchanged', 'seconds');
  const tell = ({ work, received, bytes, seconds }: Repaired): void =>
    report.row(work, whole(received), whole(bytes), seconds.toFixed(2));
  tell(await repairDifferent(keys, '10mb'));
  tell(await repairDifferent(2 * keys, '10mb'));
  if (!options['skip-refill']) tell(await repairEmpty(keys));
}

/** One node is away while 50 keys are overwritten and 50 are new; then it is repaired. */
async function repairDifferent(keys: number, throttle: string): Promise<Repaired> {
  const cluster = await RingCluster.start(3, { ...SETTINGS, 'repair-throttle': throttle });
  try {
    const [first, , stale] = cluster.nodes;
    await fill(first.port, keys);
    // A busy machine may have cost it some writes already.
    await repair(stale, 'the beginning');
    await stale.process.stop('SIGTERM');
    const half = DIFFERENT / 2;
    const changed = Array.from({ length: DIFFERENT }, (_, i) =>
      filledKey(i < half ? Math.floor((i * keys) / half) : keys + i),
    );
    await set(first, changed, 'new');
    await stale.start();
    await stale.serves();
    const repaired = await repair(stale, `${millions(keys)}, ${DIFFERENT} differ`);
    const wrong = await others(stale, changed, 'new');
    if (wrong > 0) throw new Error(`${wrong} keys were not repaired`);
    return repaired;
  } finally {
    await cluster.stop();
  }
}

/** One node has lost its disk. */
async function repairEmpty(keys: number): Promise<Repaired> {
  const cluster = await RingCluster.start(3, { ...SETTINGS, 'repair-throttle': '1gb' });
  try {
    const [first, , lost] = cluster.nodes;
    await fill(first.port, keys);
    await lost.process.stop('SIGKILL');
    rmSync(lost.dir, { recursive: true });
    await lost.start();
    await lost.serves();
    return await repair(lost, `${millions(keys)}, of which a node has none`);
  } finally {
    await cluster.stop();
  }
}

async function repair(node: RingNode, work: string): Promise<Repaired> {
  const { seconds, sum } = await repairAll(node);
  return { work, received: sum('keys-received'), bytes: sum('bytes-sent') + sum('bytes-received'), seconds };
}

async function set(node: RingNode, keys: readonly string[], value: string): Promise<void> {
  const connection = await node.connect();
  const replies = await connection.pipeline(keys.map((key) => ['SET', key, value.padEnd(100, '.')]));
  connection.close();
  if (replies.some((reply) => reply !== '+OK\r\n')) throw new Error(`a write failed: ${replies}`);
}

/** Keys of which the node's own copy has another value. */
async function others(node: RingNode, keys: readonly string[], value: string): Promise<number> {
  const connection = await node.connect();
  let wrong = 0;
  for (let at = 0; at < keys.length; at += KEYS_PER_BATCH) {
    const batch = keys.slice(at, at + KEYS_PER_BATCH).map((key) => ['KV.AT', 'ONE', 'GET', key]);
    for (const reply of await connection.pipeline(batch)) if (!reply.includes(value)) wrong++;
  }
  connection.close();
  return wrong;
}

function millions(keys: number): string {
  return keys >= 1e6 ? `${keys / 1e6} M` : keys.toLocaleString('en');
}

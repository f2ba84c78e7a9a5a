// A large sorted set reaches a node that has missed changes, one that has lost its disk, and one that joins.
import { rmSync } from 'node:fs';
import type { RingNode } from '../../compat-tests/harness/servers.js';
import { settles } from '../../compat-tests/harness/waiting.js';
import { WiredCluster } from '../../compat-tests/harness/wired-cluster.js';
import { repairAll } from '../repair-client.js';
import { whole } from '../report.js';
import { besideGets, fill, nameOf, timeOf } from './collections.js';
import type { Part } from './part.js';
import { SETTINGS } from './stores.js';

const DIFFERENT = 100;
const JOINS_WITHIN_MS = 3_600_000;
/** Nothing but the repair that is measured brings the changes. */
const NO_HEALING = { ...SETTINGS, 'repair-interval': '0', 'max-hints-bytes': '0' };

export const refill: Part = {
  needs: 'a cluster',
  async run({ store, port, size, cell }) {
    const cluster = store.cluster!;
    const emptied = cluster.nodes.at(-1)!;
    await fill(port, 'zset', 'board', size);
    await cell(`repair of an empty node, a zset of ${whole(size)}`, async () => {
      store.peaks.note(store.processes());
      await emptied.process.stop('SIGKILL');
      rmSync(emptied.dir, { recursive: true });
      await restart(emptied);
      const figure = await besideGets(port, () => repairAll(emptied));
      await timeOf(emptied.port, ['KV.AT', 'ONE', 'ZCARD', 'board'], `:${size}\r\n`);
      return figure;
    });
    await cell('a node joins', () =>
      besideGets(port, async () => {
        const joined = await cluster.join();
        const isIn = (ring: string): boolean =>
          ring.includes(String(joined.port)) && !ring.includes('joining');
        await settles(() => joined.command('KV.RING'), isIn, JOINS_WITHIN_MS);
        await timeOf(joined.port, ['ZCARD', 'board'], `:${size}\r\n`);
        store.peaks.note([...store.processes(), joined.process]);
      }),
    );
  },
};

/** On nodes of its own, whose wires count bytes. */
export const repair: Part = {
  needs: 'a cluster',
  async run({ store, size, cell }) {
    await store.stop();
    const cluster = await WiredCluster.start(store.ports.length, NO_HEALING);
    const processes = (): RingNode['process'][] => cluster.nodes.map(({ process }) => process);
    try {
      const [{ port }, stale] = cluster.nodes;
      await fill(port, 'zset', 'board', size);
      await repairAll(stale);
      store.peaks.note(processes());
      await stale.process.stop();
      for (let i = 0; i < DIFFERENT; i++) {
        const member = i % 2 === 0 ? `new ${i}` : nameOf(Math.floor((i * size) / DIFFERENT));
        await timeOf(port, ['ZADD', 'board', '-1', member]);
      }
      await restart(stale);
      await cell(`repair where ${DIFFERENT} of ${whole(size)} differ`, async () => {
        const { carried } = cluster.wires;
        const { seconds } = await repairAll(stale);
        await timeOf(stale.port, ['KV.AT', 'ONE', 'ZCOUNT', 'board', '-1', '-1'], `:${DIFFERENT}\r\n`);
        return `${seconds.toFixed(1)} s, ${whole((cluster.wires.carried - carried) / 1000)} KB sent`;
      });
      store.peaks.note(processes());
    } finally {
      await cluster.stop();
    }
  },
};

async function restart(node: RingNode): Promise<void> {
  await node.start();
  await node.serves();
}

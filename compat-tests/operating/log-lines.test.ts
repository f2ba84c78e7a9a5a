// An operator finds each event once in a node's log. A slow machine adds events of its own, such as suspect
// members, so each test counts only the lines about its subject.
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { MOVE_MS, ringFields, stableRing } from '../harness/cluster-sight.js';
import { RingCluster, type RingNode } from '../harness/servers.js';

interface Line {
  readonly msg: string;
  readonly [field: string]: unknown;
}

const CONNECTED = /\bconnected(?!,)/;
const DISCONNECTED = /disconnected|lost the connection|reconnected/;
const NEW_DISK = /catch|founded|copied its data/;

function linesOf({ process }: RingNode, about: RegExp): Line[] {
  const lines = process.output.match(/^\{.*\}$/gm)!.map((line): Line => JSON.parse(line));
  return lines.filter(({ msg }) => about.test(msg));
}

const textsOf = (node: RingNode, about: RegExp) => linesOf(node, about).map(({ msg }) => msg.split(',')[0]);

it('a new single node says nothing of catching up', async () => {
  const single = await RingCluster.start(1);
  onTestFinished(() => single.stop());
  const [node] = single.nodes;
  await expect.poll(() => node.command('KV.RING', 'VOTES')).toMatch(/cannot-vote\r\n\*0/);
  await node.process.stop();
  expect(textsOf(node, NEW_DISK)).toEqual([]);
});

describe('a cluster of three logs', () => {
  let cluster: RingCluster;
  beforeAll(async () => {
    cluster = await RingCluster.start(3);
  });
  afterAll(() => cluster.stop());

  it('its founding and each connection once', async () => {
    for (const node of cluster.nodes) {
      await node.process.says(/has founded/);
      expect(textsOf(node, NEW_DISK)).toEqual(['this node has founded a new cluster']);
      expect(linesOf(node, CONNECTED)).toHaveLength(2);
      expect(Object.keys(linesOf(node, CONNECTED)[0])).toEqual(
        expect.arrayContaining(['node', 'address', 'remote', 'dialled']),
      );
    }
  });

  it('a restart as one lost and one new connection', async () => {
    const [first, , third] = cluster.nodes;
    await third.process.stop();
    expect(linesOf(third, DISCONNECTED)).toEqual([]);
    await third.start();
    await stableRing(cluster.nodes);
    expect(linesOf(first, DISCONNECTED).map(Object.keys)).toEqual([
      expect.arrayContaining(['node', 'address', 'reason']),
    ]);
    expect(linesOf(first, CONNECTED)).toHaveLength(3);
    expect(linesOf(third, NEW_DISK)).toEqual([]);
  });

  it('each phase of a join and a leave once', { timeout: 2 * MOVE_MS }, async () => {
    const [first] = cluster.nodes;
    const fourth = await cluster.join();
    await stableRing([...cluster.nodes, fourth]);
    expect(await fourth.command('KV.LEAVE')).toBe('+OK\r\n');
    await stableRing(cluster.nodes);
    await fourth.process.ended();
    const lines = linesOf(first, /^the ring /);
    const epochs = lines.map(({ epoch }) => epoch);
    expect(epochs).toEqual([...new Set(epochs)]);
    expect(epochs.at(-1)).toBe(Number((await ringFields(first))['ring_epoch']));
    expect(Object.keys(lines[0])).toEqual(expect.arrayContaining(['epoch', 'phase', 'members', 'slots']));
    expect(linesOf(fourth, /has left/)).toMatchObject([{ level: 30 }]);
    expect(textsOf(fourth, NEW_DISK)).toEqual([]);
    await first.process.says(/peer disconnected: it is no longer a member/);
  });

  it('the end of a refill once', { tags: ['long'], timeout: 2 * MOVE_MS }, async () => {
    const [, , third] = cluster.nodes;
    await third.process.stop();
    rmSync(third.dir, { recursive: true });
    await third.start();
    await third.process.says(/finished catching up/, MOVE_MS);
    expect(textsOf(third, NEW_DISK)).toEqual(['this node has finished catching up']);
  });
});

// @module-tag long
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { asked, leaderFirst } from '../harness/cluster-sight.js';
import { type Layout, startAs } from '../harness/layouts.js';
import { RingCluster, type RingNode } from '../harness/servers.js';
import { becomes, settles } from '../harness/waiting.js';

const HINTS_WAIT_MS = 60_000;
const VALUE = 'x'.repeat(200);
/** Hints have to do it alone. */
const NO_REPAIR = { 'repair-interval': '0' };
/** So slow that the delivery of KEYS outlasts three restarts, also on a busy machine. */
const SLOW = { ...NO_REPAIR, 'hint-throttle': '5kb' };
const KEYS = 600;
/** Hints come from a leader in the first, and from each key's coordinator in the second. */
const HINTING: readonly Layout[] = ['three nodes', 'three Dynamo nodes'];

let cluster: RingCluster;
afterEach(() => cluster.stop());

/** How many keys the nodes keep for others, all together. */
async function hintsOn(nodes: readonly RingNode[]): Promise<number> {
  let sum = 0;
  for (const node of nodes) {
    const reply = await node.command('KV.HINTS');
    for (const [, count] of reply.matchAll(/\$5\r\nhints\r\n:(\d+)\r\n/g)) sum += Number(count);
  }
  return sum;
}

/**
 * One hint for each key. An unsharded cluster adds a few for its own records: the chain key and reply logs.
 */
async function expectHints(layout: Layout, nodes: readonly RingNode[], keys: number): Promise<void> {
  const further = (await hintsOn(nodes)) - keys;
  expect(further).toBeGreaterThanOrEqual(0);
  expect(further).toBeLessThanOrEqual(layout === 'three nodes' ? 1 + nodes.length : 0);
}

async function drained(nodes: readonly RingNode[]): Promise<void> {
  await settles(
    () => hintsOn(nodes),
    (left) => left === 0,
    HINTS_WAIT_MS,
  );
}

/** Until the others know that it is gone. */
async function noticed(nodes: readonly RingNode[]): Promise<void> {
  for (const node of nodes) await becomes(node, ['KV.NODES'], /\$4\r\ndown\r\n/);
}

const nameOf = (i: number): string => `key:${i}`;
const textOf = (i: number): string => `${nameOf(i)} ${VALUE}`;

/** Writes KEYS keys, by way of these nodes in turn; each write has to be acknowledged. */
async function writeBy(nodes: readonly RingNode[], count = KEYS): Promise<void> {
  for (const [at, node] of nodes.entries()) {
    const mine = Array.from({ length: count }, (_, i) => i).filter((i) => i % nodes.length === at);
    const replies = await asked(node, (connection) =>
      connection.pipeline(mine.map((i) => ['SET', nameOf(i), textOf(i)])),
    );
    expect(new Set(replies)).toEqual(new Set(['+OK\r\n']));
  }
}

/** What the node itself has, without asking another: every key of which it is a replica must be right. */
async function expectComplete(node: RingNode, count = KEYS): Promise<void> {
  await asked(node, async (connection) => {
    const all = Array.from({ length: count }, (_, i) => i);
    const places = await connection.pipeline(all.map((i) => ['KV.WHERE', nameOf(i)]));
    const own = all.filter((i) => places[i].includes(`:${node.port}\r\n`));
    expect(own.length).toBeGreaterThan(count / 4);
    const replies = await connection.pipeline(own.map((i) => ['KV.AT', 'ONE', 'GET', nameOf(i)]));
    const wrong = own.filter((i, at) => replies[at] !== `$${textOf(i).length}\r\n${textOf(i)}\r\n`);
    expect(wrong.map(nameOf)).toEqual([]);
  });
}

describe('a node that was away', { timeout: 180_000 }, () => {
  it.each(HINTING)('has every key by itself once the hints are drained (%s)', async (layout) => {
    cluster = await startAs(layout, NO_REPAIR);
    const [victim, ...others] = cluster.nodes;
    await victim.process.stop('SIGKILL');
    await noticed(others);
    await writeBy(others, 5000);
    await expectHints(layout, others, 5000);
    await victim.start();
    await drained(others);
    await expectComplete(victim, 5000);
    const figures = await Promise.all(others.map((node) => node.command('INFO', 'ringkv')));
    expect(figures.join('')).toMatch(/hints_delivered:[1-9]\d*\r\n/);
    for (const text of figures) expect(text).toMatch(/hints_dropped:0\r\n/);
  });

  it('is shown by KV.HINTS with what it lacks and since when', async () => {
    cluster = await RingCluster.start(3, NO_REPAIR);
    // The leader keeps all hints.
    const [one, two, victim] = await leaderFirst(cluster.nodes);
    expect(await one.command('KV.HINTS')).toBe('*0\r\n');
    await victim.process.stop('SIGKILL');
    await noticed([one, two]);
    await writeBy([one, two]);
    await pause(200);
    const reply = await one.command('KV.HINTS');
    expect(reply).toMatch(new RegExp(`^\\*1\r\n\\*12\r\n.*:${victim.port}\r\n.*waiting\r\n$`, 's'));
    const age = Number(/oldest-ms\r\n:(\d+)\r\n/.exec(reply)![1]);
    expect(age).toBeGreaterThanOrEqual(200);
  });

  it('gets what fallbacks took in its place; they keep nothing of it', async () => {
    cluster = await RingCluster.start(5, { ...NO_REPAIR, sharding: 'dynamo', sloppy: 'yes' });
    const [victim, ...others] = cluster.nodes;
    const keysOn = (node: RingNode): Promise<number> =>
      asked(node, async (connection) => {
        const info = await connection.command('INFO', 'keyspace');
        return Number(/keys=(\d+)/.exec(info)?.[1] ?? 0);
      });
    const total = async (): Promise<number> => {
      let sum = 0;
      for (const node of cluster.nodes) sum += await keysOn(node);
      return sum;
    };
    await victim.process.stop('SIGKILL');
    await noticed(others);
    await writeBy(others);
    expect(await hintsOn(others)).toBeGreaterThan(KEYS / 3);
    await victim.start();
    await victim.serves();
    await drained(others);
    await expectComplete(victim);
    expect(await total()).toBe(KEYS * 3);
  });
});

describe('kill -9', { timeout: 180_000 }, () => {
  it.each(HINTING)('of the holder of hints before the delivery loses none (%s)', async (layout) => {
    cluster = await startAs(layout, NO_REPAIR);
    const [victim, ...others] = cluster.nodes;
    await victim.process.stop('SIGKILL');
    await noticed(others);
    await writeBy(others);
    await expectHints(layout, others, KEYS);
    await Promise.all(others.map((node) => node.process.stop('SIGKILL')));
    await cluster.startAll();
    await drained(others);
    await expectComplete(victim);
  });

  it.each(HINTING)(
    'of the holder and the receiver of hints during the delivery loses none (%s)',
    async (layout) => {
      cluster = await startAs(layout, SLOW);
      const [victim, ...others] = cluster.nodes;
      await victim.process.stop('SIGKILL');
      await noticed(others);
      await writeBy(others);
      await victim.start();
      await victim.serves();
      await settles(
        () => hintsOn(others),
        (left) => left < KEYS,
        HINTS_WAIT_MS,
      );
      for (const dies of [others[0], victim, others[1]]) {
        await pause(500);
        expect(await hintsOn(cluster.nodes)).toBeGreaterThan(0);
        await dies.process.stop('SIGKILL');
        await pause(300);
        await dies.start();
        await dies.serves();
      }
      const before = await hintsOn(others);
      expect(before).toBeGreaterThan(0);
      expect(before).toBeLessThan(KEYS);
      for (const node of cluster.nodes)
        expect(await node.command('CONFIG', 'SET', 'hint-throttle', '10mb')).toBe('+OK\r\n');
      await drained(others);
      await expectComplete(victim);
    },
  );
});

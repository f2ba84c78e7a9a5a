// @module-tag long
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { asked, coordinators } from '../harness/cluster-sight.js';
import { RingCluster } from '../harness/servers.js';

let cluster: RingCluster;
beforeAll(async () => {
  cluster = await RingCluster.start(3, { sharding: 'dynamo', 'handover-min-writes': '10' });
}, 60_000);
afterAll(() => cluster?.stop());

async function figure(name: string): Promise<number> {
  const info = await asked(cluster.nodes[0], (connection) => connection.command('INFO', 'ringkv'));
  return Number(new RegExp(`${name}:(\\d+)`).exec(info)![1]);
}

it('slots go to the node with the writes, and back, under pipelines and transactions', async () => {
  const masters = await coordinators(cluster.nodes[1]);
  const [busy, other] = cluster.nodes.slice(0, 2).map(({ port }) => new Redis(port));
  const keys = Array.from({ length: 12 }, (_, i) => `key${i}`);
  let rounds = 0;
  /** Each reply says how many writes of its key came before. */
  async function round(): Promise<void> {
    const replies = await Promise.all([
      ...keys.flatMap((key) => [busy.append(key, 'a'), busy.append(key, 'b')]),
      busy.mset(keys.flatMap((key) => [`${key}:last`, rounds])),
      busy.multi().rpush('list', 'x').llen('list').exec(),
    ]);
    rounds++;
    expect(replies.slice(0, -2)).toEqual(keys.flatMap(() => [2 * rounds - 1, 2 * rounds]));
    expect(replies.at(-1)).toEqual([
      [null, rounds],
      [null, rounds],
    ]);
    expect(await other.incr('rounds')).toBe(rounds);
  }
  try {
    while ((await figure('handovers_done')) === 0) await round();
    const forwards = await figure('forwards_sent');
    await round();
    expect([await figure('preferred_coordinator'), await figure('forwards_sent')]).toEqual([1, forwards]);
    expect(await coordinators(cluster.nodes[1])).toEqual(masters);
    await busy.config('SET', 'handover-min-writes', '0');
    while ((await figure('preferred_coordinator')) === 1) await round();
    await round();
    expect(await figure('forwards_sent')).toBeGreaterThan(forwards);
    expect(await other.mget(keys.map((key) => `${key}:last`))).toEqual(keys.map(() => `${rounds - 1}`));
  } finally {
    busy.disconnect();
    other.disconnect();
  }
}, 120_000);

// @module-tag long
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { expectEnd, ringkv, started } from '../following/recording.js';
import { leaderOf, MOVE_MS, stableRing } from '../harness/cluster-sight.js';
import { seeded } from '../harness/seeded.js';
import type { RingNode } from '../harness/servers.js';
import { until } from '../harness/waiting.js';
import { type Reply, RuleWriter } from '../sim/series/rule-writer.js';

const CLIENTS = 4;
const THINK_MS = 40;
/** Between two events at least so many more samples are acknowledged. */
const PROGRESS = 500;

/** Sends a pipeline over a new connection, which never sends a command again. */
async function sent({ port }: RingNode, commands: readonly (readonly string[])[]): Promise<Reply[]> {
  const client = new Redis(port, '127.0.0.1', { retryStrategy: () => null, enableReadyCheck: false });
  client.on('error', () => {});
  const replies = await Promise.all(
    commands.map(([name, ...words]) => client.call(name, ...words).catch((error: Error) => error)),
  );
  client.disconnect();
  return replies as Reply[];
}

/** Runs the writer through all these nodes, alive or not, until `stop` is called. */
function working(writer: RuleWriter, nodes: readonly RingNode[]) {
  let isStopped = false;
  const clients = Array.from({ length: CLIENTS }, async (_, first) => {
    for (let turn = first; !isStopped; await pause(THINK_MS)) {
      const { commands, answered } = writer.next();
      answered(await sent(nodes[turn++ % nodes.length], commands));
    }
  });
  return {
    progress(): Promise<void> {
      const goal = writer.acknowledged + PROGRESS;
      return until(() => writer.acknowledged > goal);
    },
    async stop(): Promise<void> {
      isStopped = true;
      await Promise.all(clients);
    },
  };
}

async function expectExact(writer: RuleWriter, nodes: readonly RingNode[]): Promise<void> {
  for (const node of nodes) expect(writer.faultsIn(await sent(node, writer.reads))).toEqual([]);
}

it('a writer with rules loses and doubles no sample through kills, a growth to six, a backup and a restore', {
  timeout: 600_000,
}, async () => {
  const settings = { 'cluster-redirects': 'no' };
  const { cluster, dir } = await started(3, settings);
  const nodes = [...cluster.nodes];
  const writer = new RuleWriter(seeded(1).below);
  expect(new Set(await sent(nodes[0], writer.setup))).toEqual(new Set(['OK']));
  const work = working(writer, nodes);
  const killLeader = async (among: readonly RingNode[], source: string): Promise<void> => {
    await work.progress();
    const victim = await leaderOf(among, source);
    await victim.process.stop('SIGKILL');
    await work.progress();
    await victim.start();
    await victim.serves();
  };

  await killLeader(nodes, writer.sources[0]);
  nodes.push(...(await Promise.all([cluster.add(), cluster.add(), cluster.add()])));
  await Promise.any(nodes.slice(3).map((node) => node.process.says(/"phase":"copying"/)));
  await nodes[1].process.stop('SIGKILL');
  await nodes[1].start();
  await stableRing(nodes, 3 * MOVE_MS);
  for (const source of writer.sources) await killLeader(nodes, source);
  await stableRing(nodes);
  const [file, begunAt] = [join(dir, 'series.rdb'), writer.answers];
  await expectEnd(ringkv(nodes[4], 'backup', file), 0, '');
  await work.progress();
  await work.stop();
  await expectExact(writer, nodes);
  await cluster.stop();

  const fresh = (await started(3, settings)).nodes;
  await expectEnd(ringkv(fresh[0], 'restore', file), 0, 'restored');
  const restored = writer.goBackTo(begunAt);
  await expectExact(restored, fresh);
  const more = working(restored, fresh);
  await more.progress();
  await more.stop();
  await expectExact(restored, fresh);
});

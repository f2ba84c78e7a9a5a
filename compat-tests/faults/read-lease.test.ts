import { expect, it, onTestFinished } from 'vitest';
import { leaderFirst } from '../harness/cluster-sight.js';
import { becomes, until } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

it.each([
  ['frozen', true, false],
  ['cut off', false, true],
  ['frozen and cut off', true, true],
])(
  'a leader that is %s under its lease gives no stale read',
  { timeout: 120_000 },
  async (_, isFrozen, isCut) => {
    // A sloppy node answers with what it has once it finds itself alone.
    const cluster = await WiredCluster.start(3, { sharding: 'no', sloppy: 'no' });
    onTestFinished(() => cluster.stop());
    const [leader, ...others] = await leaderFirst(cluster.nodes);
    const [reader, ...waiting] = await Promise.all([1, 2, 3, 4].map(() => leader.connect()));
    await reader.command('SET', 'key', 'old');
    await until(async () => {
      for (let i = 0; i < 20; i++) expect(await reader.command('GET', 'key')).toBe('$3\r\nold\r\n');
      return (await reader.figure('coordinator_leased_reads', 'everything')) > 0;
    });
    if (isFrozen) await leader.process.freeze();
    if (isCut)
      cluster.wires.part(
        [cluster.nodes.indexOf(leader)],
        others.map((node) => cluster.nodes.indexOf(node)),
      );
    await becomes(others[0], ['SET', 'key', 'new'], /^\+OK/);
    const replies = Promise.all([
      waiting[0].command('GET', 'key'),
      waiting[1].command('MGET', 'key', 'none'),
      waiting[2].pipeline([
        ['GET', 'key'],
        ['GET', 'key'],
      ]),
    ]);
    leader.process.signal('SIGCONT');
    for (const reply of (await replies).flat()) expect(reply).toMatch(/\nnew\r|^-NOQUORUM/);
    cluster.wires.heal();
    await becomes(leader, ['GET', 'key'], /\nnew\r/);
  },
);

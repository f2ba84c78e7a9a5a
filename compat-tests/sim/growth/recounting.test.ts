import { expect, it, onTestFinished, vi } from 'vitest';
import { KeyCountsAndMerkleTrees } from '../../../storage/indexes/index.js';
import { KeyRecountAccumulator } from '../../../storage/indexes/tally.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

/** Only a start without usable summaries has to count. */
function loseSummaries(): void {
  const restore = vi.spyOn(KeyCountsAndMerkleTrees.prototype, 'restore').mockReturnValue(false);
  onTestFinished(() => restore.mockRestore());
}

it('a node that counts its keys anew reports every database that may have some', () => {
  const scene = new SeriesScene(LAYOUTS[0]);
  const [node] = scene.world.nodes;
  const databases = (): number[] => node.instance!.server!.frontend.server.databasesHere();
  const isCounted = (): boolean => node.instance!.assembly.records.recounter.known;
  expect(scene.ask('SET k v')).toBe('OK');
  node.crash(false);
  loseSummaries();
  node.start();
  while (node.instance === undefined) scene.world.runFor(0.01);
  expect([isCounted(), databases().includes(COMMANDS_DB)]).toEqual([false, true]);
  scene.world.runUntil(isCounted);
  expect(databases()).toEqual([COMMANDS_DB]);
});

const WITHOUT_LEADER = LAYOUTS.filter(({ nodes, sharding }) => nodes === 1 || sharding === 'dynamo');

it.each(WITHOUT_LEADER)('DBSIZE has all keys after the recount of a node has failed: $name', (layout) => {
  const scene = new SeriesScene(layout);
  const { nodes } = scene.world;
  for (let i = 0; i < 20; i++) scene.ask(`SET k${i} v`);
  scene.world.runFor(10_000);
  nodes[0].crash(false);
  loseSummaries();
  const finish = vi
    .spyOn(KeyRecountAccumulator.prototype, 'finish')
    .mockImplementation((_, done) => done(new Error('a read failed')));
  onTestFinished(() => finish.mockRestore());
  nodes[0].start();
  scene.world.runFor(10_000);
  expect(nodes[0].instance!.assembly.records.recounter.known).toBe(false);
  for (const node of nodes) expect(scene.askAt(node, 'DBSIZE')).toBe('20');
  if (!layout.hasSlots) expect(scene.ask(['EVAL', "return redis.call('dbsize')", '0'])).toBe('20');
});

import { expect, it, onTestFinished, vi } from 'vitest';
import { KeyCountsAndMerkleTrees } from '../../../storage/indexes/index.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

it('a node that counts its keys anew reports every database that may have some', () => {
  const scene = new SeriesScene(LAYOUTS[0]);
  const [node] = scene.world.nodes;
  const databases = (): number[] => node.instance!.server!.frontend.server.databasesHere();
  const isCounted = (): boolean => node.instance!.assembly.records.recounter.known;
  expect(scene.ask('SET k v')).toBe('OK');
  node.crash(false);
  // Only a start without usable summaries has to count.
  const restore = vi.spyOn(KeyCountsAndMerkleTrees.prototype, 'restore').mockReturnValue(false);
  onTestFinished(() => restore.mockRestore());
  node.start();
  while (node.instance === undefined) scene.world.runFor(0.01);
  expect([isCounted(), databases().includes(COMMANDS_DB)]).toEqual([false, true]);
  scene.world.runUntil(isCounted);
  expect(databases()).toEqual([COMMANDS_DB]);
});

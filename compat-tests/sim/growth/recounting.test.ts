import { expect, it, onTestFinished, vi } from 'vitest';
import { KeyCountsAndMerkleTrees } from '../../../storage/indexes/index.js';
import { KeyRecountAccumulator } from '../../../storage/indexes/tally.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';
import type { SimNode } from '../world/sim-node.js';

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

/** Stores 20 keys, and restarts the chosen nodes so that recounts fail until `mend` is called. */
function failRecounts(scene: SeriesScene, nodes: readonly SimNode[]): { mend(): void } {
  const { world } = scene;
  for (let i = 0; i < 20; i++) scene.ask(`SET k${i} v`);
  world.runFor(10_000);
  for (const node of nodes) node.crash(false);
  loseSummaries();
  const finish = vi
    .spyOn(KeyRecountAccumulator.prototype, 'finish')
    .mockImplementation((_, done) => done(new Error('a read failed')));
  onTestFinished(() => finish.mockRestore());
  for (const node of nodes) node.start();
  world.runFor(10_000);
  for (const node of nodes) expect(node.instance!.assembly.records.recounter.known).toBe(false);
  return { mend: () => finish.mockRestore() };
}

function leaderOf({ world }: SeriesScene): SimNode {
  return world.nodes.find(({ instance }) => {
    const { firstLive, self } = instance!.assembly.node.topology;
    return firstLive[0] === self;
  })!;
}

function expectAllKeys(scene: SeriesScene): void {
  for (const node of scene.world.nodes.filter(({ running }) => running)) {
    expect(scene.askAt(node, 'DBSIZE')).toBe('20');
    expect(scene.askAt(node, 'KEYS k*').match(/k\d+/g)).toHaveLength(20);
  }
}

it.each(LAYOUTS)('walks have all keys after the recount of a node has failed: $name', (layout) => {
  const scene = new SeriesScene(layout);
  failRecounts(scene, [leaderOf(scene)]);
  expectAllKeys(scene);
  if (!layout.hasSlots) expect(scene.ask(['EVAL', "return redis.call('dbsize')", '0'])).toBe('20');
});

const WITH_LEADERS = LAYOUTS.filter(({ nodes, sharding }) => nodes > 1 && sharding !== 'dynamo');

it.each(WITH_LEADERS)('walks need no leader while no majority has counted its keys: $name', (layout) => {
  const scene = new SeriesScene(layout);
  failRecounts(scene, scene.world.nodes.slice(1));
  expectAllKeys(scene);
  expect(scene.ask('SET k0 w', 'GET k0')).toBe('OK w');
});

it('a node leaves the lead to others until it has counted its keys, so searches go on', () => {
  const scene = new SeriesScene(LAYOUTS[1]);
  const { world } = scene;
  const leader = leaderOf(scene);
  expect(scene.ask('SELECT 0', 'FT.CREATE i SCHEMA t TAG', 'HSET d t a')).toBe('OK OK 1');
  const { mend } = failRecounts(scene, [leader]);
  expect(leaderOf(scene) === leader).toBe(false);
  expect(scene.ask('SELECT 0', 'FT.SEARCH i * NOCONTENT')).toMatch(/\b1\b.*\bd\b/);
  mend();
  world.runFor(90_000);
  expect(world.nodes.filter(({ instance }) => instance!.assembly.node.topology.anySlow)).toHaveLength(0);
  expectAllKeys(scene);
});

it.each([1, 60])('a leader catches up with the only follower that has counted, %i ms away', (ms) => {
  const scene = new SeriesScene(LAYOUTS[1]);
  const { world } = scene;
  const leader = leaderOf(scene);
  const [uncounted, sound] = world.nodes.filter((node) => node !== leader);
  const { mend } = failRecounts(scene, [uncounted]);
  for (const node of [leader, sound]) node.crash(false);
  mend();
  leader.start();
  world.runFor(5000);
  expect(scene.askAt(leader, 'SET k0 w')).toBe('OK');
  world.network.delay = (...ends) => (ends.includes(sound.address) ? ms : 1);
  sound.start();
  world.runFor(10_000);
  expect(scene.askAt(leader, 'SET k0 x')).toBe('OK');
  expectAllKeys(scene);
  expect(uncounted.instance!.assembly.records.recounter.known).toBe(false);
});

import { describe, expect, it } from 'vitest';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';

const EXEC = ['MULTI', 'SET k mine', 'EXEC'];
const [RAN, ABORTED] = ['OK QUEUED [OK]', 'OK QUEUED nil'];

describe.each(LAYOUTS)('the WATCH of a missing key on $name', (layout) => {
  it.each([
    [['FLUSHALL'], RAN],
    [['SET other 1', 'FLUSHDB'], RAN],
    [['SET k 1', 'FLUSHALL'], ABORTED],
    [['SET k 1', 'DEL k', 'FLUSHDB'], ABORTED],
  ])('after %j gives %s', (lines, outcome) => {
    const scene = new SeriesScene(layout);
    for (const node of scene.world.nodes) {
      const watcher = scene.connect(node);
      scene.ask('DEL k');
      watcher.ask('WATCH k');
      for (const line of lines) scene.ask(line);
      expect(watcher.ask(...EXEC)).toBe(outcome);
    }
  });

  if (layout.nodes > 1)
    it('notices a write and a flush while another node coordinated the key', () => {
      const scene = new SeriesScene(layout);
      const { world } = scene;
      for (const away of world.nodes) {
        const other = world.nodes.find((node) => node !== away)!;
        const watcher = scene.connect(away);
        scene.ask('DEL k');
        watcher.ask('WATCH k');
        for (const node of world.nodes) if (node !== away) world.network.cutBoth(away.address, node.address);
        world.runFor(NOTICED_MS);
        expect(scene.askAt(other, 'SET k 1', 'FLUSHALL')).toBe('OK OK');
        world.network.healAll();
        world.runFor(10 * NOTICED_MS);
        expect(watcher.ask(...EXEC)).toBe(ABORTED);
      }
    });
});

it('a WATCH notices a write and a flush in the round of its EXEC', () => {
  const scene = new SeriesScene(LAYOUTS[1]);
  const watcher = scene.connect();
  watcher.ask('WATCH k', 'MULTI', 'SET k mine');
  const other = scene.connect();
  other.ask('MULTI', 'SET k 1', 'FLUSHALL');
  other.start('EXEC');
  expect(watcher.ask('EXEC')).toBe('nil');
});

it('a WATCH notices a write that SWAPDB has moved away', () => {
  const watcher = new SeriesScene(LAYOUTS[0]).connect();
  expect(watcher.ask('WATCH k', 'SWAPDB 1 2', ...EXEC)).toContain(RAN);
  expect(watcher.ask('DEL k', 'WATCH k', 'SET k 1', 'SWAPDB 1 2', ...EXEC)).toContain(ABORTED);
});

it('a WATCH holds whatever bytes the names of the nodes have', () => {
  const scene = new SeriesScene(LAYOUTS[0]);
  const { writers } = scene.world.nodes[0].instance!.assembly.store;
  const bytes = String.fromCharCode(...Array(256).keys());
  writers.id = () => `${bytes}?1,2,3,`;
  for (const before of ['SET k 1', 'DEL k'])
    expect(scene.ask('WATCH other k', before, 'WATCH k', 'UNWATCH', 'WATCH k', ...EXEC)).toContain(RAN);
});

import { describe, expect, it } from 'vitest';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

// Redis 8.8 gives these replies. Dynamo mode saves no estimate, since that write could undo a concurrent DEL.
describe.each(LAYOUTS.slice(0, 3))('PFCOUNT on $name', (layout) => {
  it.each([
    ['alone', ['PFCOUNT k']],
    ['in a pipeline', ['GET other', 'PFCOUNT k', 'GET other']],
    ['in a transaction', ['MULTI', 'PFCOUNT k', 'EXEC']],
  ])('breaks a WATCH when it saves a new estimate %s, and only then', (_, lines) => {
    const scene = new SeriesScene(layout);
    for (const [i, node] of scene.world.nodes.entries()) {
      const watcher = scene.connect();
      scene.ask(`PFADD k element${i}`, 'EXPIRE k 1000');
      for (const outcome of ['nil', '[]']) {
        watcher.ask('WATCH k');
        expect(scene.askAt(node, ...lines)).toContain(String(i + 1));
        expect(watcher.ask('MULTI', 'EXEC')).toBe(`OK ${outcome}`);
      }
    }
    expect(Number(scene.ask('TTL k'))).toBeGreaterThan(0);
  });

  it('saves nothing for several keys, or at the level ONE of a cluster', () => {
    const scene = new SeriesScene(layout);
    const watcher = scene.connect();
    watcher.ask('PFADD k a', 'WATCH k');
    scene.world.runFor(100);
    expect(scene.ask('PFCOUNT k {k}other')).toBe('1');
    if (layout.nodes > 1) expect(scene.ask('KV.AT ONE PFCOUNT k')).toBe('1');
    expect(watcher.ask('MULTI', 'EXEC')).toBe('OK []');
  });
});

it.each(LAYOUTS.slice(0, 2))('PFCOUNT answers on $name while the disks refuse writes', (layout) => {
  const scene = new SeriesScene(layout);
  scene.ask('PFADD k a b');
  scene.world.runFor(1000);
  for (const { disk } of scene.world.nodes) disk.full = true;
  expect(scene.ask('SET other 1')).not.toBe('OK');
  scene.world.runFor(1000);
  expect(scene.ask('PFCOUNT k')).toBe('2');
});

import { expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes } from '../../unsharded/three-nodes.js';

it.each(['first', 'second'] as const)(
  'the %s node refuses soon when it is cut off, and at once when it knows',
  (name) => {
    const scene = new ThreeNodes(1);
    const { world } = scene;
    const refusalMs = (line: string): number => {
      const sentMs = world.queue.now;
      expect(scene.ask(scene[name], line)).toMatch(/^NOQUORUM/);
      return world.queue.now - sentMs;
    };
    scene.isolate(scene[name]);
    expect(refusalMs('SET key value NX')).toBeLessThan(3500);
    world.runFor(NOTICED_MS);
    for (const line of ['SET key value', 'CAS key a b', 'GET key', 'KV.AT SERIAL GET key'])
      expect(refusalMs(line), line).toBeLessThan(200);
  },
);

it.each(['auto', 'dynamo'] as const)('KV.WHERE names a live coordinator first, sharding %s', (sharding) => {
  const scene = new ThreeNodes(1, { sharding });
  const [dead, live] = scene.world.replicasOf('key');
  const replicas = () =>
    scene
      .ask(live, 'KV.WHERE key')
      .match(/[^[\] ]+/g)!
      .slice(1);
  const before = replicas();
  dead.crash();
  scene.world.runFor(NOTICED_MS);
  expect(replicas()[0]).toBe(before[1]);
  expect(replicas().sort()).toEqual(before.sort());
});

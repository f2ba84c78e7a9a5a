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

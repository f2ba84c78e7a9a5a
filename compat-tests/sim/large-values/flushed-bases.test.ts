import { describe, expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';

const list = (count: number, bytes: number): string => `RPUSH k${` ${'e'.repeat(bytes)}`.repeat(count)}`;

describe.each([
  ['a string', `SET k ${'a'.repeat(10_000)}`, 'EXPIRE k 1000'],
  ['a chunked string', `SET k ${'a'.repeat(600_000)}`, 'APPEND k b'],
  ['a large list', list(1000, 50), 'RPUSH k e'],
  ['a huge list', list(5000, 1000), 'RPUSH k e'],
])('a flush removes %s on which a saved proposal builds', (_, fill, change) => {
  function filled(): ThreeNodes {
    const scene = new ThreeNodes(1);
    scene.ask(scene.first, 'SET other old', 'SELECT 2', fill);
    scene.world.runFor(300);
    return scene;
  }

  it.each([1.5, 1.9])('its key in another database survives a crash of all nodes (%d ms)', (ms) => {
    const scene = filled();
    const { first, world } = scene;
    scene.send(first, 'SELECT 2', 'FLUSHDB');
    world.runFor(ms);
    expect(scene.ask(first, 'MULTI', 'SET other new', 'SELECT 2', change, 'EXEC')).toContain('[OK OK ');
    for (const node of world.nodes) node.crash();
    for (const node of world.nodes) node.start();
    world.runFor(2 * NOTICED_MS);
    expect(scene.ask(first, 'SET x 1', 'GET other')).toBe('OK new');
  });

  it.each([3, 12])('two nodes can vote after a power loss (%d ms)', (ms) => {
    const scene = filled();
    const { first, third, world } = scene;
    scene.ask(first, 'SELECT 2', change);
    scene.send(first, 'SELECT 2', 'FLUSHDB');
    world.runFor(ms);
    for (const node of world.nodes) node.crash(true);
    for (const node of [first, third]) node.start();
    world.runFor(2 * NOTICED_MS);
    expect(scene.ask(first, 'SET x 1', 'GET other')).toBe('OK old');
  });
});

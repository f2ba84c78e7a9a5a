// FT.DROPINDEX DD beside other clients and faults.
import { expect, it } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { COUNT, CREATE, SearchScene } from './scenes.js';

const DROP = 'FT.DROPINDEX idx DD';
const documents = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `HSET doc:${i} color red`);

it('whenever writes meet DD, they come wholly before or after it', () => {
  const scene = new SearchScene(1);
  const { world, first, second, third } = scene;
  const writes = ['SET doc:0 text', 'RENAME doc:1 doc:9', 'HSET doc:8 color red', 'HSET doc:2 color red'];
  const seen = new Set<string>();
  for (let ms = 0; ms < 40; ms += 2) {
    scene.ask(first, 'FLUSHALL', CREATE, ...documents(3), COUNT);
    const dropped = scene.send(second, DROP);
    world.runFor(ms);
    scene.ask(third, 'MULTI', ...writes, 'EXEC');
    expect(dropped()).toBe('OK');
    seen.add(scene.ask(first, 'KEYS *').slice(1, -1).split(' ').sort().join(' '));
  }
  expect([...seen]).toEqual(['doc:0', 'doc:0 doc:2 doc:8']);
});

it('a leader that dies during DD leaves all documents or none, and OK means none', () => {
  const counts = new Set<string>();
  for (let ms = 0; ms < 40; ms += 5) {
    const scene = new SearchScene(1);
    const { world, first, second } = scene;
    scene.ask(first, 'FLUSHALL', CREATE, ...documents(50), COUNT);
    const dropped = scene.send(second, DROP);
    world.runFor(ms);
    first.crash();
    const reply = dropped();
    world.runFor(NOTICED_MS);
    const left = scene.ask(second, 'DBSIZE');
    expect(reply === 'OK' ? ['0'] : ['0', '50']).toContain(left);
    if (reply === 'OK') expect(scene.ask(second, 'FT._LIST')).toBe('[]');
    counts.add(left);
  }
  expect(counts).toContain('0');
});

it('DD is refused until all nodes know its step', () => {
  const scene = new SearchScene(1, {}, ClusterLevel.DocumentSteps - 1).indexed();
  expect(scene.ask(scene.second, DROP, COUNT)).toMatch(/^ERR .* until all nodes run 0\.37 .* \[1\]$/);
});

// Edits of long JSON documents are stored and sent as splices.

import { afterEach, expect, it, vi } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { useTinyPages } from '../../../storage/records/tiny-pages.js';
import { ChunkedString } from '../../../storage/values/index.js';
import { Rope } from '../../../storage/values/long-strings/rope.js';
import { brokenBodies } from '../checks/bodies.js';
import { replicasDiffer } from '../checks/replicas.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';

interface Model {
  name: string;
  list: { i: number; text: string }[];
  last: number;
}

function modelOf(items: number): Model {
  return {
    name: '',
    list: Array.from({ length: items }, (_, i) => ({ i, text: 'x'.repeat(200) })),
    last: 100,
  };
}

function copies(scene: ThreeNodes): string[] {
  return scene.world.nodes.map((node) => scene.ask(node, 'KV.AT ONE JSON.GET d'));
}

let restore: (() => void) | undefined;
afterEach(() => {
  restore?.();
  restore = undefined;
  vi.restoreAllMocks();
});

it.each<readonly [string, (i: number) => string[]]>([
  ['a counter', () => ['JSON.NUMINCRBY d $.last 1']],
  ['a longer text at the start', (i) => [`JSON.SET d $.name "${'n'.repeat(i)}"`]],
  ['a new element', (i) => [`JSON.ARRINSERT d $.list 7 ${i}`]],
  ['a removed element', () => ['JSON.ARRPOP d $.list 0']],
  ['a new member', (i) => [`JSON.SET d $.list[9].new${i} true`]],
  ['an edit and an expiry', () => ['MULTI', 'JSON.STRAPPEND d $.name "a"', 'EXPIRE d 9000', 'EXEC']],
])('%s in a long document is not parsed, read or sent whole', (_, linesOf) => {
  const scene = new ThreeNodes(1, { cacheBytes: 64 << 20 });
  const { first, second, world } = scene;
  scene.ask(first, `JSON.SET d $ ${JSON.stringify(modelOf(3000))}`, ...linesOf(1));
  world.runFor(500);
  const bytes = { bus: 0, read: 0 };
  world.network.meddle = (frame) => {
    bytes.bus += frame.length;
    return frame;
  };
  const reads = [ChunkedString, Rope].map(({ prototype }) => vi.spyOn(prototype, 'slice'));
  for (let i = 2; i < 12; i++) expect(scene.ask(second, ...linesOf(i))).not.toMatch(/ERR/);
  for (const { value } of reads.flatMap(({ mock }) => mock.results)) bytes.read += value.length;
  expect(bytes.bus / 10).toBeLessThan(15_000);
  expect(bytes.read / 10).toBeLessThan(5000);
  world.runFor(100);
  expect(new Set(copies(scene)).size).toBe(1);
});

it.each([
  [ClusterLevel.Ropes - 1, false],
  [ClusterLevel.Ropes, true],
])('at cluster level %i, an insertion makes a rope: %s', (level, isRope) => {
  const scene = new ThreeNodes(1, {}, level);
  const model = modelOf(3000);
  const made = vi.spyOn(Rope, 'of');
  scene.ask(scene.first, `JSON.SET d $ ${JSON.stringify(model)}`, 'JSON.SET d $.name "longer"');
  scene.world.runFor(100);
  expect(made.mock.calls.length > 0).toBe(isRope);
  expect(new Set(copies(scene))).toEqual(new Set([JSON.stringify({ ...model, name: 'longer' })]));
});

/** Changes the model, and returns the commands for the same change. */
function randomEdit({ world: { random } }: ThreeNodes, model: Model): string[] {
  const at = random.below(model.list.length);
  const text = 'abc'[random.below(3)].repeat(random.pick([0, 1, 200, 6000]));
  const edits = [
    (): string[] => {
      model.last++;
      return ['JSON.NUMINCRBY d $.last 1'];
    },
    (): string[] => {
      model.list[at].text = text;
      return [`JSON.SET d $.list[${at}].text "${text}"`];
    },
    (): string[] => {
      model.list.splice(at, 0, { i: at, text });
      return [`JSON.ARRINSERT d $.list ${at} ${JSON.stringify(model.list[at])}`];
    },
    (): string[] => {
      model.list.splice(at, 1);
      return [`JSON.DEL d $.list[${at}]`];
    },
    (): string[] => {
      Object.assign(model, { name: text, last: at });
      return [`JSON.MSET {d}other $ 1 d $.name "${text}" d $.last ${at}`];
    },
    (): string[] => {
      Object.assign(model, { name: text, last: at });
      return [`JSON.MSET d $.last ${at} d $.name "${text}"`];
    },
    (): string[] => ['EXPIRE d 9000'],
    (): string[] => ['RENAME d {d}away', 'RENAME {d}away d'],
    (): string[] => [`JSON.SET d $ ${JSON.stringify(model)}`],
  ];
  return random.pick([...edits.slice(0, 4), ...edits])();
}

it.each([1, 2, 3, 4])('seed %i: every replica ends with all edits, while nodes die', (seed) => {
  restore = useTinyPages();
  const scene = new ThreeNodes(seed, { sharding: seed === 4 ? 'dynamo' : 'auto' });
  const { world } = scene;
  const { random, nodes } = world;
  const model = modelOf(150);
  scene.ask(scene.first, `JSON.SET d $ ${JSON.stringify(model)}`);
  let dead: SimNode | undefined;
  for (let round = 0; round < 8; round++) {
    const live = nodes.filter((node) => node !== dead);
    for (let i = 0; i < 6; i++) {
      const lines = [...randomEdit(scene, model), ...randomEdit(scene, model)];
      const sent = random.pick([lines, ['MULTI', ...lines, 'EXEC']]);
      expect(scene.ask(random.pick(live), ...sent)).not.toMatch(/ERR|NOQUORUM/);
    }
    expect(scene.ask(random.pick(live), 'JSON.GET d') === JSON.stringify(model)).toBe(true);
    dead?.start();
    world.runFor(2 * NOTICED_MS);
    dead = round < 7 ? random.pick([undefined, ...nodes]) : undefined;
    dead?.crash();
    world.runFor(NOTICED_MS);
  }
  for (const node of nodes) node.crash();
  for (const node of nodes) node.start();
  world.runFor(2 * NOTICED_MS);
  expect(copies(scene).map((copy) => copy === JSON.stringify(model))).toEqual([true, true, true]);
  expect([...scene.violations, ...replicasDiffer(nodes), ...brokenBodies(nodes)]).toEqual([]);
});

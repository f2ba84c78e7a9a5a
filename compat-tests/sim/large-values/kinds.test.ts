// @module-tag long
import { afterEach, describe, expect, it } from 'vitest';
import { useTinyPages } from '../../../storage/records/tiny-pages.js';
import { brokenBodies } from '../checks/bodies.js';
import { replicasDiffer } from '../checks/replicas.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';

const items = (side: string, count: number): string =>
  Array.from({ length: count }, (_, i) => side + i).join(' ');
const found = (replies: string): number => replies.match(/1/g)?.length ?? 0;
const LARGE = 'BF.RESERVE {k}f 0.01 10000';

let restore: (() => void) | undefined;
afterEach(() => {
  restore?.();
  restore = undefined;
});

/** Runs the commands of each side on a node that is cut off, one side after the other, and heals. */
function split(scene: ThreeNodes, ...sides: (readonly string[])[]): void {
  const nodes = [scene.first, scene.third, scene.second];
  scene.world.runFor(100);
  for (const node of nodes) scene.isolate(node);
  scene.world.runFor(NOTICED_MS);
  for (const [i, lines] of sides.entries()) {
    expect(scene.ask(nodes[i], 'KV.CONSISTENCY READ ONE WRITE ONE', ...lines)).not.toMatch(/[A-Z]{3}/);
    scene.world.runFor(100);
  }
  scene.world.network.healAll();
  scene.world.runFor(4 * NOTICED_MS);
}

function restart({ world }: ThreeNodes): void {
  world.runFor(NOTICED_MS);
  for (const node of world.nodes) node.crash();
  for (const node of world.nodes) node.start();
  world.runFor(2 * NOTICED_MS);
}

function expectEverywhere(scene: ThreeNodes, key: string, all: string): void {
  for (const node of scene.world.nodes)
    expect(found(scene.ask(node, `KV.AT ONE BF.MEXISTS ${key} ${all}`))).toBe(all.split(' ').length);
}

function bytesSentFor(scene: ThreeNodes, line: string): number {
  scene.world.runFor(500);
  let bytes = 0;
  scene.world.network.meddle = (frame) => {
    bytes += frame.length;
    return frame;
  };
  expect(scene.ask(scene.first, line)).not.toMatch(/[A-Z]{3}/);
  scene.world.runFor(100);
  return bytes;
}

describe.each(['auto', 'dynamo'] as const)('with sharding %s', (sharding) => {
  it.each([
    ['a small filter that grew differently', 'BF.RESERVE {k}f 0.01 10', [], 'BF.ADD {k}f last'],
    ['a large filter', LARGE, [], 'BF.ADD {k}f last'],
    ['a filter that then gets an expiry', LARGE, [], 'EXPIRE {k}f 9000'],
    ['a filter that is then renamed', LARGE, [], 'RENAME {k}f {k}g'],
    ['a filter that each side created, and that is then copied', 'PING', [], 'COPY {k}f {k}g'],
    [
      'filters with different options',
      'PING',
      [LARGE, 'BF.RESERVE {k}f 0.001 5000', 'BF.RESERVE {k}f 0.1 50 NONSCALING'],
      'BF.ADD {k}f last',
    ],
  ])('%s: no item is forgotten after a partition', (_, before, creations, after) => {
    restore = useTinyPages();
    const scene = new ThreeNodes(1, { sharding });
    const added = [items('a', 30), items('b', 200), items('c', 5)];
    scene.ask(scene.first, before);
    split(scene, ...added.map((some, i) => [...creations.slice(i, i + 1), `BF.MADD {k}f ${some}`]));
    expectEverywhere(scene, '{k}f', added.join(' '));
    restart(scene);
    expectEverywhere(scene, '{k}f', added.join(' '));
    expect(scene.ask(scene.first, 'KEYS {k}*', 'TYPE {k}f')).toBe('[{k}f] MBbloom--');
    // This node misses the write that stores the union, and fetches the chunks that differ.
    scene.second.crash();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(scene.first, after)).toMatch(/^(1|OK)$/);
    scene.second.start();
    scene.world.runFor(3 * NOTICED_MS);
    restart(scene);
    expectEverywhere(scene, after.endsWith('g') ? '{k}g' : '{k}f', added.join(' '));
    const { nodes } = scene.world;
    expect([...scene.violations, ...replicasDiffer(nodes), ...brokenBodies(nodes)]).toEqual([]);
  });

  it('a union beyond max-command-memory is read, and is stored only once the limit allows it', () => {
    const scene = new ThreeNodes(1, { sharding });
    const limit = (size: string): string[] =>
      scene.world.nodes.map((node) => scene.ask(node, `CONFIG SET max-command-memory ${size}`));
    const added = [items('a', 200), items('b', 200)];
    scene.ask(scene.first, 'BF.RESERVE {k}f 0.01 300000');
    split(scene, ...added.map((some) => [`BF.MADD {k}f ${some}`]));
    limit('1mb');
    for (const write of ['BF.ADD {k}f last', 'EXPIRE {k}f 9000', 'RENAME {k}f {k}g'])
      for (const lines of [[write], ['MULTI', 'SET {k}s 1', write, 'EXEC']])
        expect(scene.ask(scene.first, ...lines)).toMatch(/concurrent Bloom filters.*nothing was applied/);
    expect(scene.ask(scene.first, 'EXISTS {k}s {k}g', 'TTL {k}f')).toBe('0 -1');
    expectEverywhere(scene, '{k}f', added.join(' '));
    limit('4mb');
    expect(scene.ask(scene.first, 'BF.ADD {k}f last')).toBe('1');
    scene.world.runFor(500);
    expectEverywhere(scene, '{k}f', `${added.join(' ')} last`);
  });

  it('an add sends a few chunks of a large filter', () => {
    const scene = new ThreeNodes(1, { sharding });
    scene.ask(scene.first, `BF.INSERT f CAPACITY 100000 ITEMS ${items('a', 500)}`);
    expect(bytesSentFor(scene, 'BF.ADD f more')).toBeLessThan(8000);
  });
});

it.each([
  ['a later expiry keeps the items of the other side', 'EXPIREAT {k}f 4000000000', '1 4000000000'],
  ['a later deletion removes the filter', 'DEL {k}f', '0 -2'],
  ['a later string replaces the filter', 'SET {k}f text', '0 -1'],
])('after a partition, %s', (_, line, replies) => {
  const scene = new ThreeNodes(1);
  scene.ask(scene.first, LARGE);
  split(scene, ['BF.ADD {k}f a'], [line]);
  expect(scene.ask(scene.second, 'BF.EXISTS {k}f a', 'EXPIRETIME {k}f')).toBe(replies);
});

it('of concurrent documents the newer wins, and the other is a sibling until the next write', () => {
  const scene = new ThreeNodes(1);
  split(scene, ['JSON.SET d $ [111]'], ['JSON.SET d $ [222]']);
  expect(scene.ask(scene.second, 'JSON.GET d', 'KV.SIBLINGS d')).toMatch(/^\[222].*\[222].*\[111]/);
  expect(scene.ask(scene.second, 'JSON.ARRAPPEND d $ 3', 'KV.SIBLINGS d')).not.toContain('[111]');
});

it('a document that is a number never becomes a counter', () => {
  const scene = new ThreeNodes(1);
  split(scene, ['JSON.SET d $ 5', 'EXPIRE d 9000'], ['INCR d']);
  expect(scene.ask(scene.second, 'PERSIST d', 'JSON.GET d', 'OBJECT ENCODING d')).toMatch(/ 5 raw$/);
});

it('a long document sends only its changed chunks, and may alternate with a string and a filter', () => {
  const scene = new ThreeNodes(1);
  const long = 'x'.repeat(600_000);
  const create = `JSON.SET d $ [1,"${long}"]`;
  scene.ask(scene.first, create);
  expect(bytesSentFor(scene, 'JSON.NUMINCRBY d $[0] 1')).toBeLessThan(12_000);
  for (const line of [`SET d ${long}`, 'BF.INSERT d CAPACITY 10000 ITEMS a', create]) {
    scene.ask(scene.first, 'MULTI', 'DEL d', line, 'EXEC');
    scene.world.runFor(500);
    expect(replicasDiffer(scene.world.nodes)).toEqual([]);
  }
  restart(scene);
  expect(scene.ask(scene.third, 'KV.AT ONE JSON.STRLEN d $[1]')).toBe('[600000]');
});

it('no acknowledged item is forgotten while nodes die and are cut off at random', () => {
  restore = useTinyPages();
  for (let seed = 1; seed <= 4; seed++) {
    const scene = new ThreeNodes(seed, { sharding: seed % 2 === 0 ? 'dynamo' : 'auto' });
    const { world } = scene;
    const { random, nodes } = world;
    const added: string[] = [];
    for (let round = 0; round < 12; round++) {
      world.network.healAll();
      if (random.pick([true, false])) scene.isolate(random.pick(nodes));
      world.runFor(random.pick([1, 300, NOTICED_MS]));
      const sent = nodes.map((node, i) => {
        const some = items(`${round}.${i}.`, 5);
        const insert = `BF.INSERT f CAPACITY ${random.pick([10, 4000])} ITEMS ${some}`;
        return { some, replies: scene.send(node, `KV.AT ${random.pick(['ONE', 'QUORUM'])} ${insert}`) };
      });
      world.runFor(random.pick([1, 3, 50]));
      const victim = random.pick([undefined, random.pick(nodes)]);
      victim?.crash();
      victim?.start();
      for (const { some, replies } of sent) if (replies().startsWith('[')) added.push(some);
    }
    world.network.healAll();
    world.runFor(4 * NOTICED_MS);
    expect(found(scene.ask(scene.first, `KV.AT ALL BF.MEXISTS f ${added.join(' ')}`)), `seed ${seed}`).toBe(
      5 * added.length,
    );
    expect([...scene.violations, ...brokenBodies(nodes)]).toEqual([]);
  }
});

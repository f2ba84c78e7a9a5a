import { expect, it } from 'vitest';
import { ALL } from '../../../cluster/ring/levels.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import { CopyScene, refill } from './scenes.js';
import { SimTables } from './sim-tables.js';

// The scenes of mutants are played in `mutants/hunt.test.ts`, with the mistake and without.
it('a follower refills a lost disk with its files, while clients go on', () => {
  expect(refill(1)).toEqual([]);
});

it('a replacement copies files', () => {
  const scene = new CopyScene(1);
  const { world, first, third } = scene;
  world.retire(third);
  const newcomer = world.addNode({ seeds: [first.address], replaces: third.address });
  const tables = new SimTables(newcomer);
  newcomer.start();
  scene.until('the copy begins', () => tables.received.size > 0);
  expect(scene.ask(newcomer, 'SET k0 new', 'DEL k1')).toBe('OK 1');
  expect(scene.end(1, newcomer, tables)).toEqual([]);
});

it.each([
  ['reaches the others', 0],
  ['reaches nobody at first', NOTICED_MS],
])('a newcomer that dies with its first ring, before it serves, copies files if it then %s', (_, aloneMs) => {
  const scene = new CopyScene(1);
  const { world, second, third } = scene;
  // It waits a second for a member that does not answer.
  world.network.cutBoth(third.address, second.address);
  third.start();
  scene.until('it has a ring', () => third.instance?.node.members.ring !== undefined);
  world.runFor(500);
  expect(third.instance!.node.ready).toBe(false);
  third.crash();
  scene.isolate(third);
  if (aloneMs === 0) world.network.healAll();
  third.start();
  world.runFor(aloneMs);
  world.network.healAll();
  expect(scene.end(1)).toEqual([]);
});

it('a newcomer that has served without a copy begins none at its next start', () => {
  const scene = new CopyScene(1);
  const { world, first, third } = scene;
  const { setup } = third;
  third.setup = { ...setup, release: '99.0.0' };
  third.start();
  scene.until('it serves', () => third.instance?.node.ready === true);
  scene.isolate(third);
  world.runFor(NOTICED_MS);
  expect(scene.ask(third, 'KV.AT ONE SET alone 1')).toBe('OK');
  third.crash();
  third.setup = setup;
  world.network.healAll();
  third.start();
  expect(scene.end(0)).toEqual([]);
  expect(scene.ask(first, 'KV.AT ALL GET alone')).toBe('1');
});

it('a former leader leaves writes at ONE to the others from its first moment', () => {
  const scene = new CopyScene(1);
  const { world, first, third } = scene;
  third.start();
  world.runUntil(() => third.instance?.node.ready === true);
  scene.putFirst(third);
  for (let i = 0; i < 50; i++)
    for (const node of [third, first]) expect(scene.ask(node, `KV.AT ONE SET k${i} new`)).toBe('OK');
  expect(scene.end(1)).toEqual([]);
});

it.each([
  ['if writes need all replicas', () => new CopyScene(1, { writeQuorum: ALL })],
  ['if reads write their results back', () => new CopyScene(1, { sloppy: false })],
  ['in a cluster with shards', () => new CopyScene(1, { sharding: 'consensus' })],
])('no files are copied %s', (_, make) => {
  const scene = make();
  scene.third.start();
  expect(scene.end(0)).toEqual([]);
});

function withRandomFaults(seed: number): void {
  const scene = new CopyScene(seed).begin();
  const { world, first } = scene;
  const { random, nodes } = world;
  const due = new Map<string, string>();
  for (let i = 0; i < 12; i++) {
    const node = random.pick(nodes);
    if (random.chance(0.4)) node.crash(random.chance(0.5));
    else if (random.chance(0.3)) scene.isolate(node);
    const [line, value] = random.pick([
      [`SET k${i} new`, 'new'],
      [`DEL k${i}`, 'nil'],
      [`PEXPIRE k${i} 50`, 'nil'],
    ]);
    if (/^(OK|1)$/.test(scene.ask(random.pick(nodes), line))) due.set(`k${i}`, value);
    world.runFor(random.between(0, 1000));
    world.network.healAll();
    world.startAll();
    world.runFor(random.between(0, 1000));
  }
  world.runFor(40_000);
  expect(scene.end(scene.ofNewcomer.copiesUsed), `seed ${seed}`).toEqual([]);
  for (const [key, value] of due) expect(scene.ask(first, `GET ${key}`), `seed ${seed}`).toBe(value);
}

it.each([1, 2, 3])('deaths and splits during a copy undo no write (seed %i)', withRandomFaults);

it('deaths and splits during a copy undo no write in 40 more seeds', { tags: ['long'] }, () => {
  for (let seed = 4; seed < 44; seed++) withRandomFaults(seed);
});

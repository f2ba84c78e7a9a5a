import { describe, expect, it } from 'vitest';
import { andIfLong } from '../../harness/long.js';
import { COMMANDS_DB } from '../commands/sim-server.js';
import { simulate } from '../simulation.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { crashedSummaries } from './crashed-summaries.js';
import { brokenLink, grown, splitInHalves, unconnectedReplicas } from './cut-scenes.js';
import { grownPlan } from './grown-plan.js';
import { Growth } from './growth.js';
import { INTERRUPTIONS, interruptedRefill, refillOfLocalNumbers, stalledRefill } from './refill.js';

it.each(andIfLong([1, 2], [3, 4, 5]))(
  'seed %i: a queue and a counter stay exact while three nodes grow under faults',
  (seed) => {
    const { violations, acknowledged } = new Growth(seed);
    expect(violations).toEqual([]);
    expect(acknowledged).toBeGreaterThan(50);
  },
);

it('a cluster that has sharded itself by slot loses no SET to a broken link', () => {
  expect(brokenLink(1, 'auto', true)).toEqual([]);
});

it.each([1, 3])('a start after a crash finds the right counts and trees, on %i nodes', (nodes) => {
  for (const seed of [1, 2, 3]) expect(crashedSummaries(seed, nodes)).toEqual([]);
});

it.each(INTERRUPTIONS)('a refill brings every value, in spite of %s in its middle', (by) => {
  expect(interruptedRefill(1, by)).toEqual([]);
});

it('a refill waits for a disk that stalls', () => {
  expect(stalledRefill(1)).toEqual([]);
});

it('a refill keeps the writers of records and the members of a large collection', () => {
  expect(refillOfLocalNumbers(1)).toEqual([]);
});

it('a copy over flushed rows that are not swept yet frees their pages', () => {
  const scene = new ThreeNodes(1, { cacheBytes: 0, hintWindowSeconds: 1, maxHintsBytes: 0 });
  const { world, first, third } = scene;
  const names = (count: number, each: (i: number) => string): string =>
    Array.from({ length: count }, (_, i) => each(i)).join(' ');
  const pages = (): number => third.disk.rowsOfKind('e'.charCodeAt(0)).length;
  const addLarge = `SADD {a}large ${names(2500, (i) => `member${i}`)}`;
  // The sweep meets the keys of `{b}` first, and needs some seconds for them.
  for (let part = 0; part < 12; part++) scene.ask(first, `MSET ${names(1000, (i) => `{b}${part}.${i} v`)}`);
  scene.ask(first, addLarge);
  world.runFor(NOTICED_MS);
  expect(pages()).toBeGreaterThan(0);
  third.crash();
  world.runFor(NOTICED_MS);
  expect(scene.ask(first, 'FLUSHDB', addLarge)).toBe('OK 2500');
  world.runFor(NOTICED_MS);
  third.start();
  world.runUntil(() => third.instance?.assembly.sweeper.flushes.isDone === false);
  world.runUntil(() => world.whole);
  scene.ask(third, 'KV.REPAIR');
  world.runUntil(() => third.instance!.assembly.records.counts.total(COMMANDS_DB) === 1);
  expect(third.instance!.assembly.sweeper.flushes.isDone).toBe(false);
  world.runFor(NOTICED_MS);
  expect(scene.ask(first, 'DEL {a}large')).toBe('1');
  world.runFor(40_000);
  expect(pages()).toBe(0);
});

it('a flushed large value that leaves the cache before its sweep leaves no pages', () => {
  const scene = new ThreeNodes(1);
  const { world, first } = scene;
  const pages = (): number[] => world.nodes.map(({ disk }) => disk.rowsOfKind('e'.charCodeAt(0)).length);
  scene.ask(first, `SADD large ${Array.from({ length: 2500 }, (_, i) => `member${i}`).join(' ')}`);
  world.runFor(NOTICED_MS);
  expect(pages()).not.toContain(0);
  // The second flush takes the key's entry out of the cache.
  expect(scene.ask(first, 'FLUSHDB', 'FLUSHDB')).toBe('OK OK');
  world.runFor(40_000);
  expect(pages()).toEqual([0, 0, 0]);
});

it.each(andIfLong([1], [2, 3, 4, 5, 6]))(
  'seed %i: each slot stays linearizable while three nodes grow',
  (seed) => {
    const { violations, steps, world } = simulate(grownPlan(seed));
    expect(violations).toEqual([]);
    expect(steps).toBeGreaterThan(50);
    expect(world.rings.latest!.serialWrites).toBe(true);
  },
);

it.each(['auto', 'dynamo'] as const)(
  'with sharding %s, a command sees a SET that went around a broken link',
  (sharding) => expect(brokenLink(1, sharding)).toEqual([]),
);

/** The number of rounds that the commands take. */
function roundsOf(scene: ThreeNodes, ...lines: string[]): number {
  const accepted = () =>
    scene.world.nodes.reduce((sum, { instance }) => sum + instance!.assembly.registers.held.taken, 0);
  const before = accepted();
  expect(scene.ask(scene.third, ...lines)).not.toMatch(/ERR|CROSSSLOT|NOQUORUM/);
  scene.world.runFor(50);
  return (accepted() - before) / 3;
}

describe('a cluster that has sharded itself', () => {
  it('agrees on every write, unless its level is below a majority', () => {
    const scene = grown();
    const isAgreed = (lines: string) => roundsOf(scene, ...lines.split('; ')) > 0;
    const agreed = [
      'INCR a',
      'SET a 2 KEEPTTL',
      'EXPIRE a 100',
      'DEL a',
      'RPUSH l 1 2 3 4',
      'BLPOP l 1',
      'LMOVE l {l}m LEFT LEFT',
      'KV.AT ALL INCR a',
      'XGROUP CREATE s g 0 MKSTREAM',
      'XADD s * f v',
      'XREADGROUP GROUP g c STREAMS s >',
      'MULTI; INCR a; EXEC',
      'MULTI; INCR a; LPOP l; EXEC',
      'SET b 1',
      'SETEX b 100 1',
      'MSET b 1 c 2',
      'DEL b c',
      'MSET {b}1 1 {b}2 2',
      'MULTI; SET b 1; EXEC',
    ];
    const plain = ['GET a', 'SORT l BY w* GET x*', 'KV.AT ONE INCR b', 'KV.AT ONE MSET b 1 c 2'];
    expect([...agreed, ...plain].filter(isAgreed)).toEqual(agreed);
  });

  it("keeps a pipeline's order, and lets its writes share rounds", () => {
    const scene = grown();
    for (const node of scene.world.nodes)
      expect(
        scene.ask(
          node,
          'SET n 5',
          'INCR n',
          'INCR n',
          'INCR n',
          'GET n',
          'SET n 1',
          'INCR n',
          'DEL n',
          'GET n',
        ),
      ).toBe('OK 6 7 8 8 OK 2 1 nil');
    expect(roundsOf(scene, ...Array(100).fill('INCR n'))).toBeLessThan(10);
  });

  it('applies no write at ALL while a replica is down', () => {
    const scene = grown();
    const [first, , last] = scene.world.replicasOf('n');
    for (const node of scene.world.nodes)
      if (node === last || !scene.world.replicasOf('n').includes(node)) node.freeze();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(first, 'KV.AT ALL INCR n')).toMatch(/^NOQUORUM.*not applied/);
    expect(scene.ask(first, 'GET n')).toBe('nil');
  });

  it.each(['HSET K f v', 'SET K v'])('runs a pipeline of %s and EXPIRE on many keys at once', (write) => {
    const scene = grown();
    const began = scene.world.queue.now;
    const lines = Array.from({ length: 100 }, (_, i) => [write.replace('K', `k${i}`), `EXPIRE k${i} 100`]);
    expect(scene.ask(scene.first, ...lines.flat())).toMatch(/^((1|OK) 1 ?){100}$/);
    expect(scene.world.queue.now - began).toBeLessThan(60);
  });

  it('counts no fallback at a majority level', () => {
    expect(splitInHalves(1)).toEqual([]);
  });

  it('gives no old value from replicas that cannot decide their last proposal', () => {
    expect(unconnectedReplicas(1)).toEqual([]);
  });

  it('counts fallbacks if the operator has set sloppy', () => {
    const scene = grown(new ThreeNodes(1, { sloppy: true }));
    const [first, second, third] = scene.world.replicasOf('k');
    for (const node of [first, second]) node.crash();
    scene.world.runFor(NOTICED_MS);
    expect(scene.ask(third, 'SET k 1', 'GET k', 'MSET k 2 {k}2 2', 'GET k')).toBe('OK 1 OK 2');
    expect(scene.ask(third, 'INCR k')).toMatch(/^NOQUORUM/);
  });

  it('says so', () => {
    const scene = grown();
    expect(scene.ask(scene.first, 'KV.RING VOTES')).toContain('serial-writes 1');
  });
});

it('a cluster that an operator has put into Dynamo mode writes without a register', () => {
  const byOperator = new ThreeNodes(1);
  byOperator.ask(byOperator.first, 'KV.SHARD DYNAMO');
  expect(roundsOf(grown(byOperator), 'INCR a')).toBe(0);
});

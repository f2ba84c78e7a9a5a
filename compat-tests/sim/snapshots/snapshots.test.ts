import { describe, expect, it } from 'vitest';
import { hunt } from '../mutants/hunt.js';
import { snapshotMutants } from '../mutants/snapshot-mutants.js';
import { simulate } from '../simulation.js';
import { swarmPlan } from '../swarm.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimWorld } from '../world/sim-world.js';
import { amidLongCommand, askedAtStaleNode, Nodes, names } from './snapshot-scenes.js';
import { Taking } from './taking.js';

const viewsIn = ({ nodes }: SimWorld): number[] =>
  nodes.map(({ instance }) => instance?.assembly.snapshots.viewsKept ?? 0);

const setting = (keys: readonly string[], value: string): string[] =>
  keys.map((key) => `SET ${key} ${value}`);
const having = (keys: readonly string[], value: string): Map<string, string> =>
  new Map(keys.map((key) => [key, value]));

describe('a snapshot', () => {
  it('has all of a long command that was under way', () => {
    expect(amidLongCommand(1)).toEqual([]);
  });

  it.each(snapshotMutants.map(({ name }) => name))('the scene passes, and finds "%s"', (name) => {
    expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
  });

  it('has what the asking node has missed in a sharded cluster', () => {
    expect(askedAtStaleNode(1, 'dynamo')).toEqual([]);
  });

  it('has live keys only, and stays as it was whatever happens after its moment', () => {
    const nodes = new Nodes(1, 1, { commitLog: { longBytes: 5000, turnEveryMs: 100 } });
    const { world } = nodes;
    const [node] = world.nodes;
    const fields = names('field', 1500).sort();
    nodes.write(node, [
      ...[
        'SET text a',
        'INCRBY counter 7',
        'SET gone a',
        'DEL gone',
        'SET brief a PX 5',
        'SET later a PX 500',
      ],
      ...['HSET hash kept 1 brief 2', 'HPEXPIRE hash 5 FIELDS 1 brief'],
      ...[
        `HSET large ${fields.map((field) => `${field} v`).join(' ')}`,
        'SELECT 0',
        'SET swapped a',
        'SWAPDB 0 2',
      ],
    ]);
    world.runFor(10);
    const taking = new Taking(world, node).opened();
    nodes.write(node, ['HDEL large field7', 'DEL large', 'SWAPDB 1 2', 'FLUSHALL', 'SET text b']);
    world.runFor(NOTICED_MS);
    expect(Object.fromEntries(taking.pulled().values)).toEqual({
      ...{ text: 'a', counter: '7', later: 'a', hash: 'kept=1', '2:swapped': 'a' },
      large: fields
        .map((field) => `${field}=v`)
        .sort()
        .join(' '),
    });
  });

  it('keeps the siblings and counts of both sides of a split, and no key of the registers', () => {
    const scene = new ThreeNodes(1, { sloppy: true, maxHintsBytes: 0 });
    const { world, first, third } = scene;
    scene.isolate(third);
    world.runFor(NOTICED_MS);
    for (const [i, node] of [first, third].entries()) {
      const many = names(`side${i}:`, 400).join(' ');
      scene.ask(
        node,
        'KV.CONSISTENCY READ ONE WRITE ONE',
        `SET both ${i}`,
        'INCRBY n 5',
        `SADD large ${many}`,
      );
    }
    world.network.healAll();
    world.runUntil(() => world.whole);
    const { values, siblings } = new Taking(world, third).pulled();
    expect([...values.keys()].sort()).toEqual(['begun', 'both', 'large', 'n']);
    expect([values.get('both'), siblings.get('both'), values.get('n')]).toEqual(['1', 2, '10']);
    expect(values.get('large')!.split(' ')).toHaveLength(800);
  });

  it('goes on with other replicas when one dies in the middle, and names a member that is down', () => {
    const nodes = new Nodes(1, 6);
    const { world } = nodes;
    const keys = names('key', 300);
    nodes.write(world.nodes[0], setting(keys, 'v'));
    const taking = new Taking(world, world.nodes[0]).pulled(3);
    expect([taking.isOver, taking.snapshot!.absent]).toEqual([false, []]);
    world.nodes[1].crash();
    expect(taking.pulled()).toMatchObject({ failure: null, values: having(keys, 'v') });
    const next = new Taking(world, world.nodes[2]).pulled();
    expect([next.values, next.snapshot!.absent]).toEqual([having(keys, 'v'), ['n2:1']]);
  });

  it.each([
    [3, null],
    [1, expect.stringMatching(/n1:1 has a damaged record of the key "\{t\}\d+" in database 1$/)],
  ])('on %i nodes ends a damaged record with the failure %s', (count, failure) => {
    const nodes = new Nodes(1, count);
    const [node] = nodes.world.nodes;
    const keys = names('{t}', 50);
    nodes.write(node, setting(keys, 'v'));
    nodes.world.runFor(100);
    node.rot(0.2);
    const taking = new Taking(nodes.world, node).pulled();
    expect(taking.failure).toEqual(failure);
    if (count > 1) expect(taking.values).toEqual(having(keys, 'v'));
  });

  it('comes in bounded batches, and outlasts a consumer that rests for minutes', () => {
    const nodes = new Nodes(1, 2, { replicas: 1 });
    const { world } = nodes;
    const keys = names('{t}', 2500);
    const [holder] = world.replicasOf('{t}');
    nodes.write(holder, setting(keys, 'v'));
    const taking = new Taking(world, world.nodes.find((node) => node !== holder)!).pulled(2);
    world.runFor(100_000);
    expect(taking.pulled()).toMatchObject({ failure: null, values: having(keys, 'v'), largestBatch: 1000 });
  });

  it('frees its views when it ends, is closed, or loses its node', () => {
    const { world, first } = new ThreeNodes(1);
    const [ended, closed, lost] = [1, 2, 3].map(() => new Taking(world, first).opened());
    expect(viewsIn(world)).toEqual([3, 3, 3]);
    ended.pulled();
    closed.cancel();
    world.runFor(10);
    expect([viewsIn(world), closed.pulled().failure]).toEqual([[1, 1, 1], 'ERR the snapshot was closed']);
    first.crash();
    world.runFor(31_000);
    expect([viewsIn(world), lost.isOver]).toEqual([[0, 0, 0], false]);
  });

  it('is closed when it is forgotten', () => {
    const { world } = new Nodes(1, 1);
    const taking = new Taking(world, world.nodes[0]).opened();
    world.runFor(601_000);
    expect(viewsIn(world)).toEqual([0]);
    expect(taking.pulled().failure).toMatch(/nothing was read for 10 minutes/);
  });

  it('does without a member whose disk is full', () => {
    const scene = new ThreeNodes(1);
    const { world, first, third } = scene;
    third.disk.full = true;
    scene.ask(first, 'SET key new');
    expect(new Taking(world, first).pulled().values.get('key')).toBe('new');
  });

  it.each([
    { seed: 1, unsharded: false },
    { seed: 2, unsharded: true },
  ])('has the right sum of a bank under faults: %o', (options) => {
    const { violations, steps } = simulate(swarmPlan({ ...options, backups: true, nodes: 4, minutes: 0.25 }));
    expect(violations).toEqual([]);
    expect(steps).toBeGreaterThan(2);
  });
});

import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../../harness/long.js';
import { NOTICED_MS } from '../../unsharded/three-nodes.js';
import { ABSENCES, followerReturns, LeadScene, leaderReturns, writersReturn } from './lead-scenes.js';

describe('the lead of an unsharded cluster', () => {
  it.each(Object.keys(ABSENCES) as (keyof typeof ABSENCES)[])(
    'does not return to a node that %s',
    (absence) => {
      expect(leaderReturns(absence)(1)).toEqual([]);
    },
  );

  it('does not go to a follower that was cut off', () => {
    expect(followerReturns(1)).toEqual([]);
  });

  it('follows the writers to a node that has caught up', () => {
    expect(writersReturn(1)).toEqual([]);
  });

  it('passes over a follower that has just restarted', () => {
    const scene = new LeadScene(1);
    const { world, first, second, third } = scene;
    second.crash();
    second.start();
    world.runUntil(() => world.whole);
    first.crash();
    scene.write(second, 500);
    expect([scene.leaders(), scene.violations]).toEqual([third.address, []]);
  });

  it('goes to the only node that has kept running', () => {
    const scene = new LeadScene(1);
    const { world, first, second, third } = scene;
    for (const node of [first, second]) node.crash();
    world.runFor(NOTICED_MS);
    world.healFaults();
    world.runFor(NOTICED_MS);
    expect(scene.leaders()).toBe(third.address);
  });

  it('stays while nodes join', () => {
    const scene = new LeadScene(1, { replicas: 7, handoverMinWrites: 0 });
    const { world, first, third } = scene;
    for (let i = 0; i < 3; i++) world.addNode().start();
    const leaders = new Set<string>();
    const size = (): number => first.instance!.node.topology.ring.current.length;
    for (let i = 0; i < 60 && !(size() === 6 && world.settled); i++)
      scene.write(third, 1000, () => leaders.add(scene.leaders([first, third])));
    const { topology } = first.instance!.node;
    expect(topology.replicas(0)[0], 'the ring puts a newcomer first').not.toBe(topology.self);
    expect([size(), [...leaders], scene.violations]).toEqual([6, [first.address], []]);
  });

  it.each(Array.from({ length: IS_LONG ? 30 : 2 }, (_, i) => i + 1))(
    'is agreed on after overlapping faults, seed %i',
    (seed) => {
      const scene = new LeadScene(seed);
      const { world } = scene;
      const { random, nodes } = world;
      for (let lap = 0; lap < 4; lap++) {
        for (let i = 0; i < 3; i++) {
          random.pick(Object.values(ABSENCES))(scene, random.pick(nodes));
          world.runFor(random.between(0, 2000));
        }
        // A node that is stopping can be started only when it has ended.
        for (let i = 0; i < 2; i++) {
          world.healFaults();
          world.runFor(NOTICED_MS);
        }
        expect(nodes.map(({ address }) => address)).toContain(scene.leaders());
        for (const node of nodes) scene.write(node, 1);
      }
      expect(scene.violations).toEqual([]);
    },
  );
});

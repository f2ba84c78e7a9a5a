import { describe, expect, it } from 'vitest';
import { SimWorld } from '../../world/sim-world.js';

const RING_CHANGE_WAIT_MS = 120_000;

describe('two machines of five that are lost for good', () => {
  it('are replaced one after the other', () => {
    const world = new SimWorld('two dead', 5, { vnodes: 16 }, { losses: 2, leastMembers: 3 });
    world.form();
    world.runFor(5000);
    const [one, , , ...dead] = world.nodes;
    for (const node of dead) {
      node.crash(true);
      world.retire(node);
    }
    world.runFor(15_000);
    const first = world.addNode({ replaces: dead[0].address });
    first.start();
    // It has copied what there is: from here on the change used to wait for the other dead one, whom nobody
    // could declare lost any more.
    world.runFor(30_000);
    const second = world.addNode({ replaces: dead[1].address });
    second.start();
    const isDone = (): boolean => {
      const ring = one.instance!.node.topology.ring;
      return ring.phase === 'stable' && ring.current.some(({ name }) => name.startsWith(second.address));
    };
    expect(world.runUntil(isDone, RING_CHANGE_WAIT_MS)).toBe(true);
    expect(world.ask(one, { kind: 'step', keys: ['key'], step: { do: 'get' } }).failure).toBe(null);
  });
});

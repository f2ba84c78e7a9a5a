import { expect, it } from 'vitest';
import { SERIAL } from '../../../../cluster/ring/levels.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'lock';
const REQUEST_TIMEOUT_MS = 2000;

function value(world: SimWorld, node: SimNode): unknown {
  const { failure, sights } = world.ask(node, { kind: 'get', keys: [KEY], value: '', level: SERIAL });
  return failure ?? sights[0];
}

it.each([1, 2])(
  'seed %i: a linearizable write that its node reads too late is not applied after a read has missed it',
  (seed) => {
    const world = new SimWorld(seed, 5, {});
    world.form();
    world.runFor(3000);
    for (const node of world.nodes) {
      const other = world.nodes.find((one) => one !== node)!;
      expect(world.ask(other, { kind: 'set', keys: [KEY], value: 'old', level: SERIAL }).failure).toBe(null);
      node.freeze();
      let outcome: string | null | undefined;
      node.ask({ kind: 'set', keys: [KEY], value: 'late', level: SERIAL }, ({ failure }) => {
        outcome = failure;
      });
      world.runFor(REQUEST_TIMEOUT_MS + 1000);
      const settled = value(world, other);
      node.thaw();
      world.runFor(5000);
      expect(outcome).toMatch(/^NOQUORUM .* was not applied$/);
      expect(value(world, other)).toEqual(settled);
    }
    expect(world.checker.violations).toEqual([]);
  },
);

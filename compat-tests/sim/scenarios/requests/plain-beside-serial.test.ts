import { expect, it } from 'vitest';
import { SERIAL } from '../../../../cluster/ring/levels.js';
import type { Outcome, Request } from '../../world/sim-call.js';
import { SimWorld } from '../../world/sim-world.js';

const KEY = 'plate';
const FOR_MS = 1500;
const PAUSE_MS = 20;

it.each([1, 2, 3])(
  'seed %i: concurrent expiry changes never bring back a value that CAS has replaced',
  (seed) => {
    const world = new SimWorld(seed, 3);
    world.form();
    const end = world.queue.now + FOR_MS;
    let kept = 0;
    const swapped: string[] = [];
    // The node that coordinates both: from its clients the next swap comes at once.
    const [first] = world.replicasOf(KEY);
    const ask = (request: Partial<Request>, done: (outcome: Outcome) => void): void => {
      if (world.queue.now < end)
        first.ask({ kind: 'get', keys: [KEY], value: '', level: 0, ...request }, done);
    };
    const swap = (expected: string | null): void => {
      // Of a number EXPIRE would make a counter, which loses nothing.
      const step = { do: 'cas', expected, value: `v${Number(expected?.slice(1) ?? 0) + 1}` } as const;
      ask({ kind: 'step', step, level: SERIAL }, ({ answer }) => {
        const [saw] = answer!.saw;
        if (saw === expected) swapped.push(String(expected));
        swap(saw === expected ? step.value : saw);
      });
    };
    const keep = (): void =>
      ask({ kind: 'keep' }, ({ failure, dots }) => {
        expect(failure).toBe(null);
        kept += dots.length;
        world.queue.after(world.random.between(0, PAUSE_MS), keep);
      });
    swap(null);
    for (let i = 0; i < 5; i++) keep();
    world.runFor(2 * FOR_MS);
    expect(kept).toBeGreaterThan(20);
    expect(swapped.length).toBeGreaterThan(20);
    expect(new Set(swapped).size).toBe(swapped.length);
    expect(world.checker.violations).toEqual([]);
  },
);

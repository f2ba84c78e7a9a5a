import { describe, expect, it } from 'vitest';
import { SERIAL } from '../../../cluster/ring/levels.js';
import type { Step } from './step.js';
import { BESIDE, get, KEY, LONG_MS, Ward } from './ward.test-support.js';

const compareInVain: Step = { do: 'cas', expected: 'nobody wrote this', value: 'nor this' };

describe('a read at SERIAL, and a compare that fails', () => {
  it('are served beside constant writes to another key of the slot', () => {
    const ward = new Ward(1);
    const [first] = ward.replicas;
    ward.do(first, { do: 'set', value: 'a' });
    let isOver = false;
    const write = (): void => {
      const step: Step = { do: 'set', value: 'b' };
      if (!isOver) first.ask({ kind: 'step', keys: [BESIDE], value: '', level: SERIAL, step }, write);
    };
    for (let i = 0; i < 4; i++) write();
    const failures = [get, compareInVain, get].map((look) => ward.do(first, look).failure);
    isOver = true;
    expect(failures).toEqual([null, null, null]);
  });

  // A cache in which not even two of the records have room.
  it.each([1 << 20, 1 << 10])(
    'write nothing while a replica is down that had reported all its proposals (cache of %i bytes)',
    (cacheBytes) => {
      const ward = new Ward(1, { cacheBytes });
      const { replicas, world } = ward;
      const [first, , third] = replicas;
      const keys = Array.from({ length: 20 }, (_, i) => `${i}{${KEY}}`);
      for (const key of keys)
        world.ask(first, {
          kind: 'step',
          keys: [key],
          level: SERIAL,
          step: { do: 'set', value: 'x'.repeat(100) },
        });
      third.crash();
      world.runFor(LONG_MS);
      const { counters } = first.instance!.assembly.registers;
      const before = counters.proposals;
      for (const key of [...keys, ...keys])
        world.ask(first, { kind: 'step', keys: [key], level: SERIAL, step: get });
      expect(counters.proposals - before).toBe(0);
      // So a full disk is no hindrance.
      first.disk.full = true;
      expect(ward.do(first, get).failure).toBe(null);
    },
  );
});

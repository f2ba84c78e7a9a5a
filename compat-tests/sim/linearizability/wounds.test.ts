import { describe, expect, it } from 'vitest';
import { judge } from '../checks/judgement.js';
import type { SimNode } from '../world/sim-node.js';
import type { Step } from './step.js';
import { BESIDE, get, KEY, LONG_MS, Ward } from './ward.test-support.js';

/**
 * The wounds of those before us, each a scenario with its name. (State left behind when replicas change,
 * scylladb#5251: `moving.test.ts`.)
 */

describe('a value in flight is settled by whoever comes next (CASSANDRA-12126, scylladb#6299)', () => {
  const compareInVain: Step = { do: 'cas', expected: 'nobody wrote this', value: 'nor this' };

  it.each([
    ['reads', get, 1],
    ['reads', get, 2],
    ['compares that fail', compareInVain, 3],
    ['compares that fail', compareInVain, 4],
  ])('%s through any majority do not differ with no write between', (_, look, seed) => {
    const ward = new Ward(seed);
    const { replicas, world } = ward;
    const [first, second, third] = replicas;
    ward.do(first, { do: 'set', value: 'a' });
    // It reaches nobody but its proposer, or one of the others.
    ward.isolate(first);
    if (seed % 2 === 0) world.network.mend(first.address, second.address);
    ward.ask(first, { do: 'cas', expected: 'a', value: 'b' });
    world.runFor(LONG_MS);
    const seen = new Set<string | null | undefined>();
    for (const away of [first, third, second, first, third, second]) {
      world.network.healAll();
      ward.isolate(away);
      world.runFor(LONG_MS);
      for (const node of replicas) if (node !== away) seen.add(ward.do(node, look).answer!.saw[0]);
    }
    ward.heal();
    seen.add(ward.read(first));
    expect([...seen]).toEqual([expect.stringMatching(/^[ab]$/)]);
    ward.expectSound();
  });
});

describe('a write based on a value that has since changed', () => {
  it.each([1, 2, 3])('seed %i: is not carried out later', (seed) => {
    const ward = new Ward(seed);
    const { replicas, world } = ward;
    const [first, second] = replicas;
    const both = [KEY, BESIDE];
    ward.do(first, { do: 'set', value: 'a' });
    ward.do(first, { do: 'set', value: 'old' }, [BESIDE]);
    ward.isolate(first);
    // It reaches nobody but its proposer.
    ward.ask(first, { do: 'setif', expected: 'a', value: 'new' }, both);
    world.runFor(LONG_MS);
    ward.do(second, { do: 'set', value: 'b' });
    expect(ward.do(second, get, both).answer!.saw).toEqual(['b', 'old']);
    ward.heal();
    expect(ward.do(first, get, both).answer!.saw).toEqual(['b', 'old']);
    ward.expectSound();
  });
});

describe('no reply denies a write that takes effect later', () => {
  it.each([1, 2, 3, 4, 5, 6])(
    'seed %i: a proposer that dies in the middle of its round is not said to have done nothing',
    (seed) => {
      const ward = new Ward(seed);
      const { replicas, world } = ward;
      const [first, second, third] = replicas;
      ward.do(first, { do: 'set', value: 'a' });
      const asked = ward.ask(second, { do: 'cas', expected: 'a', value: 'b' });
      world.runFor(seed * 0.4);
      first.crash();
      world.runFor(LONG_MS);
      const seen = ward.read(third);
      const { failure } = asked.outcome!;
      if (failure !== null && seen === 'b') expect(failure).toContain('may have been applied');
      ward.heal();
      expect(ward.read(first)).toBe(seen);
      ward.expectSound();
    },
  );
});

describe('a majority that would forget what was promised', () => {
  it('is not made with the vote of a replica whose disk was lost', () => {
    const ward = new Ward(1);
    const { replicas, world } = ward;
    const [first, second, third] = replicas;
    ward.isolate(third);
    world.runFor(LONG_MS);
    expect(ward.do(first, { do: 'set', value: 'a' }).failure).toBe(null);
    first.crash(true);
    first.loseDisk();
    // It has to meet both to be a member again; of the two only one was there when it was written.
    world.network.healAll();
    world.network.cutBoth(second.address, third.address);
    first.start();
    world.runUntil(() => first.instance?.node.ready === true);
    ward.isolate(second);
    world.runFor(LONG_MS);
    // Neither of the two ever heard of it: no answer is right, an old one is not.
    expect(ward.do(third, get).failure).toContain('NOQUORUM');
    expect(ward.do(third, { do: 'setnx', value: 'b' }).failure).toContain('was not applied');
    ward.heal();
    // Its disk is new: it waits until no round counts on its votes of before.
    world.runFor(2 * LONG_MS);
    expect(ward.read(third)).toBe('a');
    ward.expectSound();
  });

  it('is not made with the vote of an old disk that comes back after another has voted in its place', () => {
    const ward = new Ward(1);
    const { replicas, world } = ward;
    const [first, second, third] = replicas;
    const stop = (...nodes: readonly SimNode[]): void => {
      for (const node of nodes) node.stop();
      expect(world.runUntil(() => nodes.every(({ running }) => !running))).toBe(true);
    };
    const votes = ({ instance }: SimNode): boolean => instance?.assembly.voteRecovery.complete === true;
    stop(third);
    third.takeBackup();
    third.loseDisk();
    third.start();
    expect(world.runUntil(() => votes(third))).toBe(true);
    stop(second);
    world.runFor(LONG_MS);
    expect(ward.do(first, { do: 'setnx', value: 'a' }).answer!.reply).toBe('1');
    stop(first, third);
    third.restoreBackup();
    second.start();
    third.start();
    world.runFor(2 * LONG_MS);
    expect(ward.do(second, { do: 'setnx', value: 'b' }).failure).toContain('was not applied');
    first.start();
    world.runFor(2 * LONG_MS);
    expect(replicas.map(votes)).toEqual([true, true, true]);
    expect(ward.read(second)).toBe('a');
    ward.expectSound();
  });
});

describe('a node that forgot its own counters (riak_kv#679)', () => {
  it.each([1, 2])(
    'seed %i: reuses no counter and hides no write after it is restored from a backup',
    (seed) => {
      const ward = new Ward(seed);
      const { replicas, world } = ward;
      const [first, second] = replicas;
      const count = (node: SimNode, times: number): void => {
        for (let i = 0; i < times; i++) expect(ward.do(node, { do: 'incr' }).failure).toBe(null);
      };
      count(first, 5);
      first.takeBackup();
      count(first, 5);
      first.crash(true);
      first.restoreBackup();
      world.runFor(LONG_MS);
      count(second, 3);
      ward.heal();
      world.runFor(LONG_MS);
      count(first, 5);
      expect(ward.read(second)).toBe('18');
      judge(world);
      ward.expectSound();
    },
  );
});

describe('a write missed by a replica that was down (dynomite#190, #552)', () => {
  it.each([
    ['is handed over', {}],
    ['is repaired where no hints are kept', { maxHintsBytes: 0, repairIntervalSeconds: 5 }],
  ])('%s', (_, settings) => {
    const ward = new Ward(1, settings);
    const { replicas, world } = ward;
    const [first, , third] = replicas;
    third.crash();
    world.runFor(LONG_MS);
    expect(ward.do(first, { do: 'set', value: 'a' }).failure).toBe(null);
    third.start();
    world.runFor(3 * LONG_MS);
    const { sights } = world.ask(third, { kind: 'get', keys: [KEY], level: 1 });
    expect(sights[0].siblings.map(({ value }) => value)).toEqual(['a']);
    ward.expectSound();
  });
});

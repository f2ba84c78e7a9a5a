import { describe, expect, it } from 'vitest';
import type { SimSettings } from '../world/sim-instance.js';
import { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, type Reply } from './client-link.js';

const [A, B] = ['{t}a', '{t}b'];
const FOUND_OUT_MS = 8000;

function formed(settings: Partial<SimSettings> = {}, nodes = 3): SimWorld {
  const world = new SimWorld(1, nodes, { servesCommands: true, cacheBytes: 64 << 20, ...settings });
  world.form();
  world.runFor(3000);
  return world;
}

function ask(world: SimWorld, link: ClientLink, ...commands: Command[]): Reply {
  let last: Reply | undefined;
  link.send(commands, (replies) => {
    last = replies.at(-1);
  });
  expect(world.runUntil(() => last !== undefined)).toBe(true);
  return last!;
}

/** Sends what `next` says, again as soon as it is answered, until `more` says no. */
function loop(link: ClientLink, next: () => Command[], more: (last: Reply) => boolean): void {
  link.send(next(), (replies) => {
    if (more(replies.at(-1)!)) loop(link, next, more);
  });
}

const SET_BOTH = "redis.call('set', KEYS[1], ARGV[1]) redis.call('set', KEYS[2], ARGV[1])";
const WRITES: Record<string, (value: string) => Command[]> = {
  MSET: (value) => [['MSET', A, value, B, value]],
  MULTI: (value) => [['MULTI'], ['SET', A, value], ['SET', B, value], ['EXEC']],
  'a script': (value) => [['EVAL', SET_BOTH, '2', A, B, value]],
};
const GET_BOTH = `return {redis.call('get', KEYS[1]), redis.call('get', '${B}')}`;
const READS: Command[][] = [
  [['MGET', A, B]],
  [['EVAL_RO', GET_BOTH, '1', A]],
  [['MULTI'], ['GET', A], ['GET', B], ['EXEC']],
  [['MULTI'], ['EVAL_RO', GET_BOTH, '1', A], ['EXEC']],
];

describe('a read of several keys of one slot', () => {
  it.each(Object.keys(WRITES))('sees no half of %s, through any node', (name) => {
    // Records come from the disk, one sooner than the other.
    const world = formed({ cacheBytes: 300 }, 4);
    const seen: Reply[][] = [];
    let written = 0;
    const goesOn = (): boolean => written < 60;
    loop(new ClientLink(world.replicasOf(A)[0]), () => WRITES[name](`${++written}`), goesOn);
    for (const node of world.nodes)
      for (const read of READS)
        loop(
          new ClientLink(node),
          () => read,
          (reply) => seen.push([reply].flat(2)) > 0 && goesOn(),
        );
    expect(world.runUntil(() => !goesOn())).toBe(true);
    expect(new Set(seen.map(([a]) => a)).size).toBeGreaterThan(20);
    expect(seen.filter(([a, b]) => a !== b)).toEqual([]);
  });

  it('leaves nothing behind while a replica is away, and is answered without a majority in a sloppy cluster', () => {
    const world = formed({ sloppy: true }, 5);
    const [first, second, third] = world.replicasOf(A);
    const link = new ClientLink(first);
    third.crash();
    world.runFor(FOUND_OUT_MS);
    ask(world, link, ['SET', A, '1']);
    expect(ask(world, link, ['MGET', A, B])).toEqual(['1', null]);
    expect(first.instance!.assembly.registers.counters).toMatchObject({ operations: 1, proposals: 0 });
    second.crash();
    world.runFor(FOUND_OUT_MS);
    expect(ask(world, link, ['MGET', A, B])).toEqual(['1', null]);
  });

  it('is answered where no replica can lead', () => {
    const world = formed();
    const link = new ClientLink(world.nodes[0]);
    ask(world, link, ['MSET', A, '1', B, '2']);
    world.runFor(1000);
    for (const { disk } of world.nodes) disk.full = true;
    expect(ask(world, link, ['MGET', A, B])).toEqual(['1', '2']);
    expect(ask(world, link, ['EVAL_RO', GET_BOTH, '2', A, B])).toEqual(['1', '2']);
  });

  it('may go on to other slots in a script', () => {
    const world = formed();
    for (const node of world.nodes) {
      const link = new ClientLink(node);
      ask(world, link, ['MSET', A, '1', B, '2', 'elsewhere', '3']);
      const script = "return redis.call('mget', KEYS[1], KEYS[2], 'elsewhere')";
      expect(ask(world, link, ['EVAL_RO', script, '2', A, B])).toEqual(['1', '2', '3']);
    }
  });

  it('is one operation of the register also where other commands of that length run in pieces', () => {
    const world = formed();
    const [leader, other] = world.replicasOf(A);
    const keys = Array.from({ length: 2100 }, (_, i) => `{t}${i}`);
    expect(ask(world, new ClientLink(other), ['SET', keys[2099], 'x'], ['EXISTS', ...keys])).toBe(1);
    expect(leader.instance!.assembly.registers.counters.operations).toBe(1);
  });
});

describe('a pipelined read-only script that reads an undeclared key of another slot', () => {
  const PEEK = ['EVAL_RO', "return redis.call('get', ARGV[1])", '1', A, 'elsewhere'];

  function repliesTo(world: SimWorld, link: ClientLink, commands: Command[]): readonly Reply[] {
    let all: readonly Reply[] | undefined;
    link.send(commands, (replies) => {
      all = replies;
    });
    expect(world.runUntil(() => all !== undefined)).toBe(true);
    return all!;
  }

  it.each<[string, (value: string) => Command]>([
    ['SET', (value) => ['SET', 'elsewhere', value]],
    ['MSET', (value) => ['MSET', 'elsewhere', value, '{elsewhere}too', value]],
    ['EVAL', (value) => ['EVAL', "return redis.call('set', KEYS[1], ARGV[1])", '1', 'elsewhere', value]],
  ])('sees the %s before it, and not the one after it', (_, write) => {
    const world = formed({}, 4);
    for (const node of world.nodes) {
      const link = new ClientLink(node);
      ask(world, link, write('0'));
      const replies = repliesTo(world, link, [PEEK, write('1'), PEEK, PEEK, write('2'), write('3'), PEEK]);
      expect(replies).toEqual(['0', 'OK', '1', '1', 'OK', 'OK', '3']);
    }
  });

  it('does not wait for other reads', () => {
    const world = formed();
    const link = new ClientLink(world.nodes[0]);
    ask(world, link, PEEK);
    const timeOf = (commands: Command[]): number => {
      const before = world.queue.now;
      repliesTo(world, link, commands);
      return world.queue.now - before;
    };
    expect(timeOf(new Array(40).fill(PEEK))).toBeLessThan(10 * timeOf([PEEK]));
  });
});

it('the keys that a script has not declared cost a read each, and no further round', () => {
  const world = formed();
  const [leader] = world.replicasOf(A);
  const script = "for i = 1, 3 do redis.call('incr', KEYS[1] .. i) end return 1";
  expect(ask(world, new ClientLink(leader), ['EVAL', script, '1', A])).toBe(1);
  // Four questions, to two replicas: for the tenure with the declared key, and for each of the others.
  expect(leader.instance!.assembly.registers.counters).toMatchObject({ asks: 8, proposals: 2 });
});

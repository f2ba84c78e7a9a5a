// @module-tag long
import { describe, expect, it } from 'vitest';
import { ClientLink, errorIn, type Reply } from '../../commands/client-link.js';
import type { SimNode } from '../../world/sim-node.js';
import type { SimWorld } from '../../world/sim-world.js';
import { cluster, send } from '../modes.test-support.js';

const KEYS = 20;
const READS = ['GET KEY', 'MGET KEY {t}0', 'SCAN 0'];
const WRITES = ['APPEND KEY !', 'MSET KEY v {t}0 v', 'SET KEY v NX', 'DEL KEYnone'];
const ALL = [...READS, ...WRITES];

function filled(nodes: number, sharding: 'dynamo' | 'auto', cacheBytes = 0): SimWorld {
  const world = cluster(1, nodes, { sharding, cacheBytes });
  send(world, world.nodes[0], ...Array.from({ length: KEYS }, (_, i) => ['SET', `{t}${i}`, 'v']));
  world.runFor(5000);
  return world;
}

/** Each node gets a client for each command. The returned function stops them, and tells how they fared. */
function work(world: SimWorld, nodes: readonly SimNode[], lines: readonly string[], thinkMs = 200) {
  const errors = new Set<string>();
  let [longestMs, working, isOver] = [0, 0, false];
  const ask = (link: ClientLink, line: string): void => {
    if (isOver) return void working--;
    const askedAt = world.queue.now;
    link.send([line.replace('KEY', `{t}${world.random.below(KEYS)}`).split(' ')], ([reply]) => {
      if (errorIn(reply)) errors.add(`${line}: ${errorIn(reply)}`);
      longestMs = Math.max(longestMs, world.queue.now - askedAt);
      world.queue.after(world.random.between(0, thinkMs), () => ask(link, line));
    });
  };
  for (const node of nodes)
    for (const line of lines) {
      working++;
      ask(new ClientLink(node), line);
    }
  return () => {
    isOver = true;
    expect(world.runUntil(() => working === 0)).toBe(true);
    expect(world.checker.violations).toEqual([]);
    return { errors: [...errors], longestMs };
  };
}

function stall(world: SimWorld, nodes: readonly SimNode[], ms: number): void {
  const until = world.queue.now + ms;
  for (const { disk } of nodes) disk.delay = () => Math.max(1, until - world.queue.now);
  world.runFor(ms + 1000);
}

describe.each([
  ['a single node', 1, 'auto'],
  ['an unsharded cluster', 3, 'auto'],
  ['a sharded cluster', 3, 'dynamo'],
] as const)('while all disks of %s stall', (_, nodes, sharding) => {
  it.each([
    ['readers', 8000, READS, 0],
    ['writers of cached keys', 8000, WRITES, 1 << 20],
    ['all clients', 8000, ALL, 0],
    ['all clients', 90_000, ALL, 0],
  ])('%s wait for %i ms, and get no error', (_, ms, lines, cacheBytes) => {
    const world = filled(nodes, sharding, cacheBytes);
    const stop = work(world, world.nodes, lines);
    world.runFor(500);
    stall(world, world.nodes, ms);
    const { errors, longestMs } = stop();
    expect(errors).toEqual([]);
    expect(longestMs).toBeGreaterThan(ms / 2);
  });
});

it('a single node whose process gets no processor for seconds fails no command', () => {
  const world = filled(1, 'auto');
  const [node] = world.nodes;
  node.disk.delay = () => 150;
  const stop = work(world, [node], ALL, 1);
  for (let i = 0; i < 5; i++) {
    world.runFor(500);
    node.freeze();
    world.runFor(5000);
    node.thaw();
  }
  expect(stop().errors).toEqual([]);
});

it("the clients of the other nodes go on while the leader's disk stalls in a read", () => {
  const world = filled(3, 'auto');
  const [leader, ...others] = world.replicasOf('{t}');
  const stop = work(world, others, ['GET KEY', ...WRITES]);
  stall(world, [leader], 20_000);
  const { errors, longestMs } = stop();
  expect(errors).toEqual([]);
  expect(longestMs).toBeLessThan(4000);
});

/** The leader answers a write that changes nothing without a round, while the rows before it are unwritten. */
it('a write that changes nothing succeeds although the leader cannot store the write before it', () => {
  const world = filled(3, 'auto', 1 << 20);
  const [leader] = world.replicasOf('{t}');
  const link = new ClientLink(leader);
  let replies: readonly Reply[] | undefined;
  link.send([['SET', 'lock', 'mine']], () => {
    leader.disk.full = true;
    link.send([['SETNX', 'lock', 'yours']], (all) => {
      replies = all;
    });
  });
  world.runUntil(() => replies !== undefined);
  expect(replies).toEqual([0]);
});

it.each([
  ['the leader', 0, 'auto'],
  ['a follower', 1, 'auto'],
  ['a sharded replica', 1, 'dynamo'],
] as const)('the disk of %s refuses writes again and again, and no client notices', (_, index, sharding) => {
  const world = filled(3, sharding, 1 << 20);
  for (let i = 0; i < 4; i++) {
    const { disk } = world.replicasOf('{t}')[index];
    const stop = work(world, world.nodes, ALL, 30);
    world.runFor(world.random.between(50, 100));
    disk.full = true;
    world.runFor(300);
    expect(stop().errors).toEqual([]);
    disk.full = false;
    world.runFor(5000);
  }
});

describe.each(['default', false] as const)(
  'with sloppy %s, a coordinator whose disk has just filled',
  (sloppy) => {
    /** `SETNX` goes through the key's register, so the coordinator must store what was chosen there. */
    const STEPS = [
      [['SET', 'mine'], 'OK'],
      [['SETNX', 'yours'], 0],
      [['PERSIST'], 0],
      [['APPEND', '!'], 5],
      [['GET'], 'mine!'],
    ] as const;

    it.each([1, 2, 3, 4, 5, 6])('runs the plain writes that follow a round (seed %i)', (seed) => {
      const world = cluster(seed, 3, { sharding: 'dynamo', cacheBytes: 1 << 20, sloppy });
      world.runFor(3000);
      world.network.delay = () => world.random.between(0.1, 2);
      for (const { disk } of world.nodes) disk.delay = () => world.random.between(0.1, 3);
      world.replicasOf('{t}')[0].disk.full = true;
      const replies = Array.from({ length: 12 }, (_, client) => {
        const link = new ClientLink(world.nodes[client % 3]);
        const got: Reply[] = [];
        const next = (): void => {
          const [[name, ...rest]] = STEPS[got.length];
          link.send([[name, `{t}${client}`, ...rest]], ([reply]) => {
            if (got.push(reply) < STEPS.length) next();
          });
        };
        next();
        return got;
      });
      world.runUntil(() => replies.every(({ length }) => length === STEPS.length));
      for (const got of replies) expect(got).toEqual(STEPS.map(([, reply]) => reply));
      expect(world.checker.violations).toEqual([]);
    });
  },
);

it('a write that changes nothing has the others log what it saw, if the disk refuses that', () => {
  const world = cluster(1, 3, { sharding: 'dynamo', cacheBytes: 1 << 20, sloppy: 'default' });
  const [coordinator, other] = world.replicasOf('{t}');
  for (let i = 0; i < 6; i++) {
    const key = `{t}${i}`;
    world.runFor(10_000);
    send(world, coordinator, ['SADD', key, 'first']);
    coordinator.disk.full = true;
    expect(send(world, coordinator, ['SADD', key, 'a'], ['SADD', key, 'a'])).toEqual([1, 0]);
    expect(send(world, other, ['SCARD', key])).toEqual([2]);
    coordinator.disk.full = false;
  }
  expect(world.checker.violations).toEqual([]);
});

it.each([6, 7, 8, 9])(
  'with sloppy no, no crash undoes what a write that changed nothing saw on full disks (seed %i)',
  (seed) => {
    const world = cluster(seed, 3, { sharding: 'dynamo', cacheBytes: 1 << 20, sloppy: false });
    world.runFor(3000);
    const [coordinator, ...others] = world.replicasOf('{t}');
    send(world, coordinator, ['SADD', '{t}k', 'first']);
    world.runFor(500);
    world.network.delay = () => world.random.between(0.1, 4);
    for (const { disk } of world.nodes) {
      disk.delay = () => world.random.between(0.1, 3);
      disk.full = true;
    }
    world.queue.after(6, () => {
      for (const { disk } of others) disk.full = false;
    });
    const [, again] = send(world, coordinator, ['SADD', '{t}k', 'a'], ['SADD', '{t}k', 'a']);
    expect(again).toBe(0);
    coordinator.crash();
    coordinator.disk.full = false;
    coordinator.start();
    world.runFor(5000);
    expect(send(world, others[0], ['SISMEMBER', '{t}k', 'a'])).toEqual([1]);
  },
);

it('a write whose record a failed commit drops while it waits in its pipeline runs after the reload', () => {
  const world = cluster(1, 3, { sharding: 'dynamo', cacheBytes: 1 << 20, sloppy: 'default' });
  const [coordinator] = world.replicasOf('{t}');
  coordinator.disk.delay = () => world.random.between(0.1, 6);
  for (let i = 0; i < 12; i++) {
    const [key, unverified] = [`{t}${i}`, `{t}new${i}`];
    world.runFor(10_000);
    send(world, coordinator, ['INCR', key]);
    coordinator.disk.full = true;
    expect(send(world, coordinator, ['INCR', key], ['INCR', unverified], ['INCR', key])).toEqual([2, 1, 3]);
    coordinator.disk.full = false;
  }
  expect(world.checker.violations).toEqual([]);
});

it("a write that a slot's only replica has refused does not return in part (seed 38 of five nodes)", () => {
  const world = cluster(1, 2, { sharding: 'dynamo', replicas: 1 });
  const [node] = world.replicasOf('{t}');
  for (let i = 0; i < 8; i++) {
    send(world, node, ['MSET', '{t}a', 'old', '{t}b', 'old']);
    node.disk.full = true;
    send(world, node, ['MSET', '{t}a', 'new', '{t}b', 'new']);
    node.disk.full = false;
    world.runFor(5000);
    expect(String(send(world, node, ['GETSET', '{t}a', 'x'], ['GET', '{t}b']))).toMatch(
      /^(old,old|new,new)$/,
    );
  }
});

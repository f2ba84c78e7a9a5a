import { expect, it } from 'vitest';
import { ClientLink, type Command, errorIn, type Reply } from '../../commands/client-link.js';
import type { SimNode } from '../../world/sim-node.js';
import type { SimWorld } from '../../world/sim-world.js';
import { cluster, modes, send } from '../modes.test-support.js';

const SCRIPT = ['EVAL', "return redis.call('incr', KEYS[1])", '1', 'by script'];

/** Sends one command again and again. */
class Repeater {
  readonly replies: Reply[] = [];
  longestMs = 0;
  isOn = true;

  constructor({ queue }: SimWorld, node: SimNode, command: Command) {
    const link = new ClientLink(node);
    const next = (sentAt = queue.now): void =>
      link.send([command], ([reply]) => {
        this.replies.push(reply);
        this.longestMs = Math.max(this.longestMs, queue.now - sentAt);
        if (this.isOn) queue.after(20, () => next());
      });
    next();
  }
}

function changeMode(node: SimNode, unsharded: boolean): (string | null)[] {
  const failures: (string | null)[] = [];
  node.instance!.assembly.control.changeMode(unsharded, (failure) => failures.push(failure));
  return failures;
}

/** Runs until that very moment. */
function untilIn(world: SimWorld, phase: string, { instance }: SimNode): void {
  for (let ms = 0; ms < 1000 && instance!.node.topology.ring.phase !== phase; ms += 0.1) world.runFor(0.1);
  expect(instance!.node.topology.ring.phase).toBe(phase);
}

it.each([1, 2])(
  'seed %i: clients keep incrementing through changes of the mode, with a pause and no error',
  (seed) => {
    const world = cluster(seed, 3, {});
    const groups = [['INCR', 'plain'], SCRIPT].map((command) =>
      world.nodes.map((node) => new Repeater(world, node, command)),
    );
    const waiter: Reply[] = [];
    new ClientLink(world.nodes[1]).send([['BLPOP', 'jobs', '0']], (replies) => waiter.push(...replies));
    for (const [i, mode] of ['unsharded', 'sharded', 'unsharded'].entries()) {
      world.runFor(200);
      const failures = changeMode(world.nodes[i], mode === 'unsharded');
      expect(world.runUntil(() => modes(world) === mode, 2000)).toBe(true);
      expect(failures).toEqual([null]);
    }
    for (const client of groups.flat()) client.isOn = false;
    send(world, world.nodes[0], ['RPUSH', 'jobs', 'one']);
    world.runFor(500);
    expect(waiter).toEqual([['jobs', 'one']]);
    for (const clients of groups) {
      const counts = clients.flatMap(({ replies }) => replies).sort((a, b) => Number(a) - Number(b));
      expect(counts).toEqual(counts.map((_, i) => i + 1));
      for (const { longestMs } of clients) expect(longestMs).toBeLessThan(200);
    }
    expect(world.checker.violations).toEqual([]);
  },
);

it.each(['joint', 'sealed'])(
  'a member that dies in %s ends the change, and costs clients no error',
  (phase) => {
    const world = cluster(3, 3, {});
    const [first, , last] = world.nodes;
    changeMode(first, true);
    untilIn(world, phase, first);
    last.crash();
    expect(send(world, first, SCRIPT)).toEqual([1]);
    expect(world.runUntil(() => modes(world) === 'sharded', 5000)).toBe(true);
    const failures = changeMode(first, true);
    world.runFor(3000);
    expect(failures).toEqual([`${last.address} is not up: changing the sharding needs all members`]);
  },
);

it('is taken back while a member holds a proposal of which it cannot learn the outcome', () => {
  const world = cluster(4, 3, {});
  const [first, second] = world.nodes;
  Object.defineProperty(second.instance!.assembly.registers.held, 'size', { value: 1 });
  changeMode(first, true);
  untilIn(world, 'joint', first);
  expect(send(world, first, SCRIPT)).toEqual([1]);
  expect(world.runUntil(() => modes(world) === 'sharded', 5000)).toBe(true);
});

it('a member that is cut off in the middle refuses its clients after a while, and answers operators', () => {
  const world = cluster(5, 3, {});
  const [first, second, last] = world.nodes;
  changeMode(first, true);
  untilIn(world, 'joint', last);
  for (const other of [first, second]) world.network.cutBoth(last.address, other.address);
  expect(send(world, last, ['PING'])).toEqual(['PONG']);
  expect(errorIn(send(world, last, ['SET', 'key', 'value']))).toMatch(/^TRYAGAIN .* nothing was applied$/);
  world.network.healAll();
  expect(world.runUntil(() => modes(world) === 'sharded' && world.whole, 20_000)).toBe(true);
  expect(send(world, last, ['GET', 'key'], SCRIPT)).toEqual([null, 1]);
});

it('a cluster with more members than replicas is not unsharded', () => {
  expect(changeMode(cluster(6, 4, {}).nodes[0], true)).toEqual([
    'an unsharded cluster has at most 3 members, the number of replicas, and this one has 4',
  ]);
});

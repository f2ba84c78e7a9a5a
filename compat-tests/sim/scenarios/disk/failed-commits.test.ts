import { expect, it } from 'vitest';
import { ClientLink, type Command, errorIn, type Reply } from '../../commands/client-link.js';
import { cluster, send } from '../modes.test-support.js';

const ACCOUNTS = Array.from({ length: 6 }, (_, i) => `{t}${i}`);
const READ = ['MGET', ...ACCOUNTS];
const MOVE_ONE = "redis.call('decr', KEYS[1]) redis.call('incr', KEYS[2])";
const sumOf = (reply: Reply): number => [reply].flat().reduce<number>((sum, one) => sum + Number(one), 0);

it.each([
  ['a single node', 1, { cacheBytes: 1 << 20 }],
  ['a single node without a cache', 1, { cacheBytes: 0 }],
  ['a single node whose commits take several turns', 1, { cacheBytes: 1 << 20, turnWriteBytes: 1 }],
  ["a slot's only replica", 2, { sharding: 'dynamo', replicas: 1 }],
  ['three nodes', 3, {}],
] as const)('a disk that fails now and then leaves no half of a transfer on %s', (_, nodes, settings) => {
  const world = cluster(1, nodes, settings);
  const { random } = world;
  const [node] = world.replicasOf('{t}');
  const sums = new Set<number>();
  let [answered, isOver] = [0, false];
  const transfer = (): Command[] => {
    const [from, to] = [random.pick(ACCOUNTS), random.pick(ACCOUNTS)];
    if (random.chance(0.5)) return [['EVAL', MOVE_ONE, '2', from, to]];
    return [['MULTI'], ['DECR', from], ['INCR', to], ['EXEC']];
  };
  const work = (link: ClientLink, reads: boolean): void =>
    link.send(reads ? [READ] : transfer(), (replies) => {
      if (!replies.some(errorIn)) {
        if (reads) sums.add(sumOf(replies[0]));
        else answered++;
      }
      if (!isOver) world.queue.after(random.between(0, 3), () => work(link, reads));
    });
  node.disk.delay = () => random.between(0.5, 2);
  for (let i = 0; i < 6; i++) work(new ClientLink(node), i < 2);
  for (let i = 0; i < 30; i++) {
    node.disk.full = true;
    world.runFor(2);
    node.disk.full = false;
    const due = answered + 8;
    expect(world.runUntil(() => answered >= due)).toBe(true);
  }
  isOver = true;
  world.runFor(1000);
  expect(node.instance!.store.counters.failedCommits).toBeGreaterThan(5);
  node.crash();
  node.start();
  world.runFor(5000);
  sums.add(sumOf(send(world, node, READ)[0]));
  expect([...sums]).toEqual([0]);
});
